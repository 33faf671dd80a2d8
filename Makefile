# What people and CI type. `make help` lists it.

SHELL := /bin/bash
.DEFAULT_GOAL := help
.PHONY: help up deb dist http-clients release static-libraries cxx-headers sample-data tests test test-long test-slow test-processes test-upgrade sim sim-mutants \
  sim-mutants-recorded stormo-sim-with-mutants sim-long bench measure verify fix packages swift lint test-packages test-tools \
  debug debug-tests test-long-suites test-all stress soak profile shipped

# Flags for `stormo up`, as in: make up ARGS="--http 9000 --apps fleet"
ARGS ?=
# `make up` begins with a generated building and its last two months, and the fleet flies ten times as fast as it would: slow enough to
# watch. METER=deploy/sample-data/meter.csv replays a file of readings instead, and ORDERS=deploy/sample-data/orders.csv a day of orders.
SPEED ?= 60
FLIGHT_SPEED ?= 10
ORDERS ?=
METER ?=
THRESHOLDS ?= deploy/sample-data/thresholds.json
# Random histories that `make sim` looks at.
SEEDS ?= 1000
# How long `make fuzz` runs each target, and which: frames messages batches captures json csv zones dates workbooks calendars nem12 dsmr forms signatures.
FUZZ_SECONDS ?= 600
FUZZ_TARGETS ?=
# How often `make measure` kills each thing that it kills.
REPETITIONS ?= 20
# The earlier commit that `make test-upgrade` begins with.
FROM ?= $(shell cat .ci/last-release)
# Its program is built once, and kept under the first eight digits of its commit.
RELEASE_CACHE ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/stormo-releases
EARLIER ?= $(RELEASE_CACHE)/$(shell { git rev-parse --quiet --verify '$(FROM)^{commit}' || echo '$(FROM)'; } 2> /dev/null | cut -c 1-8)/stormo
# How often `make stress` repeats its suites.
TIMES ?= 20
# With how many keys `make measure` adds a node.
MEASURE_KEYS ?= 1000000
# The targets of tests that are compiled, as in: make test ONLY=NodeCoreTests SUITE=Scrub
ONLY ?=
# The suites or tests of ONLY that run, as a regular expression.
SUITE ?=
RELEASE := .build/release/stormo
DEBUG := .build/debug/stormo
# `make up` and `make test` use the debug build, which compiles sooner and runs slower. OPTIMISED=1 gives them the release build.
CONFIGURATION := $(if $(filter 1,$(OPTIMISED)),release,debug)
# What users run: one file that needs no other libraries than those of every Debian. pkg-config leads the linker to a folder that
# has archives only.
STATIC := $(CURDIR)/.build/static-libraries
CXX_HEADERS := $(shell realpath -m .build)/cxx-headers
# The compilers and the simulator spend a tenth of their time in the C library's allocator, so they get jemalloc, with huge pages.
WITH_JEMALLOC := env LD_PRELOAD=$$(compgen -G /usr/lib/$$(uname -m)-linux-gnu/libjemalloc.so.2) \
  MALLOC_CONF=thp:always,metadata_thp:always,dirty_decay_ms:-1
SWIFT_BUILD := $(WITH_JEMALLOC) swift build
# Line tables serve backtraces and profiles, and compile faster than full debug information.
COMPILE := $(SWIFT_BUILD) -c release -Xswiftc -gline-tables-only -Xcc -gline-tables-only
# build-in FOLDER: an optimised build of the whole program.
build-in = env PKG_CONFIG_PATH=$(STATIC) deploy/with-progress $(1)/release.yaml $(COMPILE) \
  -Xcxx -gline-tables-only -Xcxx -include-pch -Xcxx $(CXX_HEADERS).pch
BUILD := $(call build-in,.build)
# The program that is shipped is compiled with a stored profile, in a folder of its own. No test looks into its modules. A profile names
# a local function after its object file, so both builds leave the folder out of that name. The compiler would keep the object of
# an unchanged file when only the profile's flags differ.
PROFILE := deploy/profile/stormo.profdata.xz
GUIDED := .build/guided
SHIPPED := $(GUIDED)/release/stormo
BUILD_GUIDED := unset STORMO_TESTABLE; deploy/with-pages $(SHIPPED) $(call build-in,$(GUIDED)) --scratch-path $(GUIDED) --product stormo \
  -Xswiftc -Xllvm -Xswiftc -static-func-full-module-prefix=false -Xswiftc -Xfrontend -Xswiftc -disable-incremental-llvm-codegen
# Each file of bitcode names the libraries that it needs, and lld would map them anew for each until it runs out of mappings.
# These are the ones that neither Package.swift nor pkg-config names.
LIBRARIES := swiftCore swift_Concurrency swift_StringProcessing swift_RegexParser swiftRegexBuilder swiftGlibc swiftDispatch \
  swift_Builtin_float swiftSwiftOnoneSupport Foundation FoundationInternationalization dispatch BlocksRuntime z
THIN_LTO := --experimental-lto-mode thin \
  $(addprefix -Xlinker ,--no-dependent-libraries $(LIBRARIES:%=-l%) --thinlto-cache-dir=$(CURDIR)/$(GUIDED)/lto-cache)
TOOLCHAIN = $(shell swift -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
# Each batch of files parses its whole module again, so the batches are large.
BUILD_DEBUG := deploy/with-progress .build/debug.yaml $(SWIFT_BUILD) -debug-info-format none \
  -Xswiftc -index-ignore-system-modules -Xswiftc -use-ld=lld \
  -Xswiftc -driver-batch-size-limit -Xswiftc 200 -Xcxx -include-pch -Xcxx $(CXX_HEADERS)-debug.pch
# Package.swift reads these. Every target sets them, so that the program and its tests share one build.
export STORMO_PINNED := 1
export STORMO_TESTABLE := 1
export STORMO_UNCHECKED_CORE := 1
TEST_TARGETS := $(notdir $(patsubst %/,%,$(dir $(wildcard Tests/*/*Tests/*.swift))))
ifneq ($(filter-out $(TEST_TARGETS),$(ONLY)),)
  $(error ONLY=$(ONLY) must name some of: $(sort $(TEST_TARGETS)))
endif
ifneq ($(SUITE),)
  $(if $(ONLY),,$(error SUITE needs ONLY, as in: make test ONLY=NodeCoreTests SUITE=$(SUITE)))
endif
# The process tests drive the release build, so the debug build compiles them only if they are named.
IN_PROCESS := $(filter-out ProcessTests,$(sort $(TEST_TARGETS)))
DEBUG_TESTS = STORMO_TESTS='$(or $(ONLY),$(IN_PROCESS))'
RELEASE_TESTS := STORMO_TESTS='$(or $(ONLY),$(sort $(TEST_TARGETS)))'
ALL_LONG_SUITES := $(filter $(addsuffix .%,$(or $(ONLY),$(IN_PROCESS))),$(shell grep '^[A-Z]' Tests/long-suites))
LONG_SUITES = $(if $(SUITE),,$(if $(filter debug,$(CONFIGURATION)),$(ALL_LONG_SUITES)))
# The program that the process tests, the soak and the benchmarks run: `release`, or `shipped`, which is the default of `make test-all`.
PROGRAM ?= release
ifeq ($(filter release shipped,$(PROGRAM)),)
  $(error PROGRAM=$(PROGRAM) must be release or shipped)
endif
BINARY := $(if $(filter shipped,$(PROGRAM)),$(SHIPPED),$(RELEASE))
RUN_PROCESSES = STORMO_BINARY=$(CURDIR)/$(BINARY) Tests/run processes --lanes $(LANES) $(RELEASE)PackageTests.xctest
# Suites without connections, processes and waiting.
DECISIONS := WireTests QueueCoreTests SpecTests MembershipTests NodeCoreTests SimulationTests SampleDataTests TidyTests
# run-tests FILTERS: runs the tests whose names begin with one of the filters, if there is one.
run-tests = $(if $(1),@Tests/run modules .build/$(CONFIGURATION)/stormoPackageTests.xctest '$(subst $() ,|,$(strip $(1)))' \
  --skip $(LONG_SUITES) --computing $(DECISIONS) $(if $(filter ProcessTests%,$(1)),--lanes 1))

# This build keeps the checks of exclusive access, and can break rules.
SIMULATOR := $(WITH_JEMALLOC) .build/mutants/release/stormo-sim
MUTANTS := $(SIMULATOR) mutants
RECORDED := Tests/Simulation/SimulationTests/Fixtures/mutants.csv

# Process suites start whole clusters, break them, and open pages. `make test-processes` runs those of these tiers whose names match
# the regular expression SUITES, LANES at a time. Tests/Support/Runner/suites.py has the tiers.
TIERS ?= usual slow
SUITES ?= .
LANES ?= 4

SWIFT_MIN := 6.3
PACKAGES := liblz4-dev libsqlite3-dev libssl-dev libjemalloc-dev libmosquitto-dev libjs-leaflet libjs-chart.js tzdata ca-certificates
TEST_PACKAGES := python3 strace sqlite3 openssl git $(if $(shell command -v node),,nodejs)
# Tools of the process tests. Debian starts some of them as services, so only `make test-tools` installs them.
TOOL_PACKAGES := python3-venv curl procps jq xz-utils chromium firefox-esr iproute2 openssh-server tshark prometheus haproxy \
  prometheus-alertmanager systemd mosquitto mosquitto-clients nftables rsync restic rabbitmq-server nginx-light default-jre-headless golang-go

help:
	@echo "make up      build and run a cluster with its applications on this machine (Ctrl-C stops it); OPTIMISED=1 for full speed"
	@echo "make release build the optimised program, $(RELEASE)"
	@echo "make sample-data  generate the sample orders and meter readings again"
	@echo "make shipped build the program with the stored profile, $(SHIPPED); PROGRAM=shipped gives it to the process tests, soak and bench"
	@echo "make profile build an instrumented program, run a mix of workloads, and store the profile"
	@echo "make deb     make a Debian package of the shipped program, in .build"
	@echo "make dist    write the shipped program and the Debian package, with their checksums, into dist"
	@echo "make test ONLY=NodeCoreTests SUITE=Scrub  build one target of tests, and run it or some of its suites"
	@echo "make test    build and run the tests that need one process; OPTIMISED=1 adds those of Tests/long-suites"
	@echo "make test-long  test mutants, and real clusters, faults and pages with the release build; STORMO_LONG=1 adds many more rounds"
	@echo "make test-slow  the slowest of such tests, which test-long leaves out; make test-processes runs both"
	@echo "make test-processes TIERS=reference  run Celery's scenarios on RabbitMQ, after a scenario has changed"
	@echo "make test-all  run the linters, the tests, the fuzzers briefly, and the upgrade from the last release; list all failures at the end"
	@echo "make stress SUITES=NAME  repeat process suites TIMES times beside a CPU load"
	@echo "make soak    run all features together under random faults; ARGS='--seed 1 --seconds 600'"
	@echo "make test-tools  install the browser, servers and HTTP clients that test-long uses"
	@echo "make test-upgrade FROM=COMMIT  upgrade a cluster from an earlier commit (or a program: EARLIER=PATH) under load"
	@echo "make sim     run the core through SEEDS random histories of faults, checked for linearizability and lost records"
	@echo "make sim-mutants  break one rule of the core after the other: each must be noticed"
	@echo "make sim-long  many more histories, and every broken rule until it is noticed"
	@echo "make fuzz    run libFuzzer on each parser (or on FUZZ_TARGETS) for FUZZ_SECONDS"
	@echo "make bench   measure the cluster that runs by 'make up OPTIMISED=1'"
	@echo "make figures  measure the tables of docs/benchmarks, in a quarter of an hour; ARGS=--update writes them into the page"
	@echo "make bench-peers  measure Stormo beside NATS, Valkey, etcd, PostgreSQL and nginx, and write the result into docs/benchmarks"
	@echo "make bench-peers ARGS=--large  compare the stores with ten million keys and with values of 64 KiB, in about an hour"
	@echo "make measure how long clients wait when nodes are killed (REPETITIONS times each) or added to MEASURE_KEYS keys"
	@echo "make lint    lint the Swift, Python, shell, JavaScript and TypeScript files added since the first release"
	@echo "make verify  run make lint, and check the generated code and the project's rules"
	@echo "make fix     renew what follows from the table of messages and the settings, format the sources"

up:
	@echo "[1/3] Installing missing Debian packages"
	@$(MAKE) --no-print-directory packages
	@echo "[2/3] Building the program: several minutes the first time, seconds afterwards"
	@$(MAKE) --no-print-directory $(CONFIGURATION)
	@echo "[3/3] Starting the cluster"
	@$(if $(ORDERS),STORMO_FLEET_REPLAY=$(ORDERS)) STORMO_FLEET_FLIGHT_SPEED=$(FLIGHT_SPEED) STORMO_FLEET_AT_ONCE=10 STORMO_FLEET_DRONES=40 \
	  STORMO_FLEET_ORDERS=0.8 \
	  $(if $(METER),STORMO_ENERGY_REPLAY=$(METER) STORMO_ENERGY_REPLAY_SPEED=100000 STORMO_ENERGY_THEN_LIVE=true,$(if $(STORMO_ENERGY_MQTT_BROKER)$(findstring --mqtt-broker,$(ARGS)),,STORMO_ENERGY_SAMPLE_BUILDING=true)) \
	  STORMO_ENERGY_THRESHOLDS=$(THRESHOLDS) \
	  exec .build/$(CONFIGURATION)/stormo up --speed $(SPEED) $(ARGS)

release: packages static-libraries
	@$(RELEASE_TESTS) deploy/with-pages $(RELEASE) $(BUILD) --product stormo

debug: cxx-headers
	@$(DEBUG_TESTS) deploy/with-pages $(DEBUG) $(BUILD_DEBUG) --product stormo

# BoringSSL's 283 files would spend a third of their compile time parsing these headers. Swift's own clang must precompile them,
# with the options that it later compiles with. Without timestamps, a system update that reinstalls them does not fail a running build.
cxx-headers: packages
	@mkdir -p .build
	@[ -e $(CXX_HEADERS).h ] || printf '#include <%s>\n' algorithm array atomic functional iterator limits memory optional \
	  string_view tuple utility variant > $(CXX_HEADERS).h
	@for kind in 2: 0:-debug; do $(TOOLCHAIN)/bin/clang -x c++-header -std=c++17 -O$${kind%:*} -fPIC -fblocks -fpch-instantiate-templates \
	    -Xclang -fno-pch-timestamp $(CXX_HEADERS).h -o $(CXX_HEADERS)$${kind#*:}.pch || exit 1; done

# jemalloc goes in as an object: Swift hides the symbols of archives, and the C library must find the same malloc as the program.
static-libraries: packages cxx-headers
	@mkdir -p $(STATIC)
	@for names in sqlite3:sqlite3 lz4:liblz4 crypto:libcrypto expat:expat minizip:minizip z:zlib yaml:yaml-0.1; do library=$${names%:*}; \
	  for directory in /usr/lib/$$(uname -m)-linux-gnu /usr/lib64 /usr/lib; do \
	    [ -e $$directory/lib$$library.a ] || continue; \
	    ln -sf $$directory/lib$$library.a $(STATIC)/; \
	    printf 'Name: %s\nDescription: %s\nVersion: 0\nLibs: -L%s -l%s\nCflags:\n' \
	      $$library $$library $(STATIC) $$library > $(STATIC)/$${names#*:}.pc; break; done; done
	@archive=/usr/lib/$$(uname -m)-linux-gnu/libjemalloc_pic.a; [ -e $$archive ] || exit 0; \
	  ld -r --whole-archive $$archive -o $(STATIC)/jemalloc.o && echo 'INPUT("$(STATIC)/jemalloc.o")' > $(STATIC)/libjemalloc.a && \
	  printf 'Name: jemalloc\nDescription: jemalloc\nVersion: 0\nLibs: -L%s -ljemalloc\nCflags:\n' $(STATIC) > $(STATIC)/jemalloc.pc

# Workbooks and XML files are read with these.
PACKAGES += libexpat1-dev libminizip-dev zlib1g-dev

# Configuration files are read with libyaml. The package carries the licence of ICU, which Foundation includes without it.
PACKAGES += libyaml-dev libicu-dev

# Builds an instrumented program, runs a mix of workloads, and stores the counts of the functions that ran. A function that has
# changed since is compiled without them, so one profile serves many builds.
profile: packages static-libraries
	@.ci/packages python3 xz-utils
	@rm -rf $(GUIDED)/counts && mkdir -p $(GUIDED)/counts
	$(TOOLCHAIN)/bin/clang -O2 -fPIC -c deploy/profile/write-at-exit.c -o $(GUIDED)/write-at-exit.o
	@export LLVM_PROFILE_FILE=/dev/null; \
	  $(BUILD_GUIDED) -Xswiftc -Xfrontend -Xswiftc -ir-profile-generate -Xlinker --wrap=_exit -Xlinker $(CURDIR)/$(GUIDED)/write-at-exit.o \
	  -Xlinker -u__llvm_profile_runtime -Xlinker $(TOOLCHAIN)/lib/clang/*/lib/linux/libclang_rt.profile-$$(uname -m).a
	python3 -B Tests/Benchmarks/train.py $(SHIPPED) $(GUIDED)/counts
	$(TOOLCHAIN)/bin/llvm-profdata merge --sparse $(GUIDED)/counts/*.profraw --output $(GUIDED)/counts/all.profdata
	xz -9 --stdout $(GUIDED)/counts/all.profdata > $(PROFILE)

# With a section for each function, lld places those that call each other side by side. Only Swift's own lld reads its bitcode.
shipped: packages static-libraries
	@.ci/packages xz-utils || true
	@if counts=$$(deploy/profile/unpack $(TOOLCHAIN) $(PROFILE) $(GUIDED)); then \
	  flags="-Xswiftc -Xfrontend -Xswiftc -ir-profile-use=$$counts -Xswiftc -Xfrontend -Xswiftc -function-sections"; \
	else echo "warning: the profile needs xz and Swift's own llvm-profdata; without it the program is slower" >&2; flags=; fi; \
	if [ -x $(TOOLCHAIN)/bin/ld.lld ]; then flags+=" $(THIN_LTO)"; echo "The last step optimises the whole program, which takes minutes"; \
	else echo "warning: link-time optimisation needs Swift's own ld.lld; without it the program is slower" >&2; fi; \
	$(BUILD_GUIDED) $$flags

deb: shipped
	STORMO_CHECKOUTS=$(GUIDED)/checkouts deploy/deb/build.sh $(SHIPPED) "$$($(SHIPPED) --version)" .build

dist: shipped
	STORMO_CHECKOUTS=$(GUIDED)/checkouts deploy/dist.sh $(SHIPPED) dist

sample-data: packages
	swift run stormo-sample-data deploy/sample-data

test: $(if $(filter debug,$(CONFIGURATION)),debug-tests,tests)
	$(call run-tests,$(addsuffix \.$(if $(SUITE),.*($(SUITE))),$(or $(ONLY),$(IN_PROCESS))))
	@[ -z "$(LONG_SUITES)" ] || echo "not run: long suites, which OPTIMISED=1 and 'make test-long' add: $(LONG_SUITES)"

# What `make test` leaves out, with the release build.
test-long-suites: CONFIGURATION := release
test-long-suites: tests
	$(call run-tests,$(addsuffix /,$(ALL_LONG_SUITES)))

# The program that users run, and everything that tests it.
tests: test-packages release
	@$(RELEASE_TESTS) $(BUILD) --product stormoPackageTests

# Only the process tests start the program. --build-tests would also compile the packages' examples.
debug-tests: test-packages cxx-headers $(if $(filter ProcessTests,$(ONLY)),debug)
	@$(DEBUG_TESTS) $(BUILD_DEBUG) --product stormoPackageTests

# A failed step does not end the run.
test-all: TESTED := PROGRAM=$(if $(filter file,$(origin PROGRAM)),shipped,$(PROGRAM))
test-all: test-tools
	@failed=(); \
	for step in lint "test OPTIMISED=1" sim-mutants-recorded "fuzz FUZZ_SECONDS=5" "test-processes $(TESTED)" "test-upgrade $(TESTED)"; do \
	  $(MAKE) $$step 2>&1 | tee .build/step.log; \
	  [ "$${PIPESTATUS[0]}" = 0 ] || failed+=("make $$step" "$$(sed -n '/^What failed:/,$$s/^/  /p' .build/step.log)"); \
	done; \
	[ "$${#failed[@]}" = 0 ] || { printf '%s\n' '' 'These steps failed:' "$${failed[@]}" >&2; exit 1; }

# Upgrades a cluster under load from an earlier version to the present one: the program EARLIER, or the release build of FROM.
test-upgrade: tests $(PROGRAM)
	@[ -x $(EARLIER) ] || $(MAKE) $(EARLIER)
	STORMO_EARLIER_BINARY=$(abspath $(EARLIER)) $(RUN_PROCESSES) '$(SUITES)' --tiers upgrade

$(RELEASE_CACHE)/%/stormo:
	rm -rf .build-earlier && git worktree prune && git worktree add --force --detach .build-earlier $*
	$(MAKE) -C .build-earlier release
	install -D .build-earlier/$(RELEASE) $@.new && mv $@.new $@
	git worktree remove --force .build-earlier

test-long: sim-mutants-recorded
	$(MAKE) test OPTIMISED=1
	$(MAKE) test-processes TIERS=usual

test-slow:
	$(MAKE) test-processes TIERS=slow

# These start the program that users run: the release build. The first build of the outside package can take longer than a test may.
test-processes: tests $(PROGRAM)
	$(if $(filter slow,$(TIERS)),! grep -Pq '$(SUITES)' <<< SwiftPackageTests || Tests/Process/SwiftClient/build.py)
	$(RUN_PROCESSES) '$(SUITES)' --tiers $(TIERS)

stress: tests $(PROGRAM)
	$(RUN_PROCESSES) '$(SUITES)' --tiers $(TIERS) --times $(TIMES) --load

soak: $(PROGRAM) http-clients
	@.ci/packages haproxy iproute2 nftables
	.build/python/bin/python -B Tests/Process/Soak/soak.py $(BINARY) $(ARGS)
	$(if $(ARGS),,.build/python/bin/python -B Tests/Process/Soak/soak.py $(BINARY) --shape zones --seconds 320)
	$(if $(ARGS),,.build/python/bin/python -B Tests/Process/Soak/soak.py $(BINARY) --month)

test-tools: test-packages
	@.ci/packages $(TOOL_PACKAGES)
	$(MAKE) http-clients
	@.ci/valkey

# The process tests' Python environment: an OpenAPI tester, a client generator, and the tools that build and test the client packages.
PYTHON_PACKAGES := schemathesis==4.32.5 openapi-python-client==0.29.1 httpx==0.28.1 httptools==0.9.0 pytest==9.2.0 hatchling==1.33.0 \
  pymavlink==2.4.50 pyserial==3.5 shapely==2.2.0 mavsdk==4.1.0 deno==2.9.8 opentelemetry-sdk==1.46.2
# SQS clients. The older boto3 speaks the Query protocol, and has a folder of its own.
PYTHON_PACKAGES += boto3==1.45.10 botocore==1.45.10 awscli==1.46.3 celery==5.7.0 kombu==5.7.0 pycurl==7.49.1
# Celery's monitor, the client of the result backend that Stormo is compared with, and a pool.
PYTHON_PACKAGES += flower==2.2.0 redis==8.2.1 gevent==26.9.0
# OpenAPI Generator, for the Go client. It needs Java.
PYTHON_PACKAGES += openapi-generator-cli==7.26.0
QUERY_CLIENT := boto3==1.26.27 botocore==1.29.27 s3transfer==0.6.2 urllib3==1.26.20
http-clients:
	.build/python/bin/schemathesis --version > /dev/null 2>&1 || { rm -rf .build/python && python3 -m venv .build/python; }
	.build/python/bin/pip install --quiet --disable-pip-version-check $(PYTHON_PACKAGES)
	[ -d .build/python/query-client ] || \
	  .build/python/bin/pip install --quiet --disable-pip-version-check --no-deps --target .build/python/query-client $(QUERY_CLIENT)
	@.ci/node

sim: stormo-sim-with-mutants
	$(SIMULATOR) run --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --logs --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --transactions --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --backups --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --timers --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --clocks --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --retries --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --claims --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --groups --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --queues --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --recoveries --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --names --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --shapes --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --outages --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --sites --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --drills --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --watches --seeds $(SEEDS) $(ARGS)
	$(SIMULATOR) run --readers --seeds $(SEEDS) $(ARGS)

sim-mutants: stormo-sim-with-mutants
	$(MUTANTS) $(ARGS)

# Runs each mutant with its recorded seed.
sim-mutants-recorded: stormo-sim-with-mutants
	$(MUTANTS) --recorded $(RECORDED)

stormo-sim-with-mutants: packages
	unset SWIFTPM_BUILD_DIR STORMO_UNCHECKED_CORE; $(COMPILE) --scratch-path .build/mutants -Xswiftc -DMUTANTS --product stormo-sim

sim-long: packages
	$(MAKE) sim SEEDS=100000
	$(MAKE) sim-mutants ARGS="--seconds 3600"

.PHONY: fuzz
fuzz: packages
	Tests/Support/Fuzz/run.sh $(FUZZ_SECONDS) $(FUZZ_TARGETS)

bench: $(PROGRAM)
	@for what in "kv put" "kv get" "kv cas" "topic publish" "topic consume"; do $(BINARY) bench $$what $(ARGS) || exit 1; echo; done

.PHONY: figures
figures: release $(PROGRAM)
	$(BUILD) --product stormo-sim
	$(if $(filter shipped,$(PROGRAM)),ln -sf $(CURDIR)/$(RELEASE)-sim $(SHIPPED)-sim)
	Tests/Benchmarks/figures.py $(BINARY) $(ARGS)

.PHONY: bench-peers
bench-peers: $(PROGRAM) http-clients
	@.ci/packages python3 python3-venv $(if $(ARGS),,strace postgresql)
	$(if $(ARGS),,Tests/Benchmarks/packages.py $(BINARY))
	Tests/Benchmarks/peers.py $(BINARY) $(ARGS)
	$(if $(ARGS),,Tests/Benchmarks/real-disks.py $(BINARY) --update)

measure: tests $(PROGRAM)
	STORMO_MEASURE=$(REPETITIONS) STORMO_MEASURE_KEYS=$(MEASURE_KEYS) STORMO_BINARY=$(CURDIR)/$(BINARY) \
	  $(RELEASE)PackageTests.xctest --testing-library swift-testing --no-parallel --filter Measurements

lint: swift
	@.ci/lint

verify: ONLY := TidyTests
verify: lint debug-tests
	python3 proto-spec/generate.py --check
	$(DEBUG)PackageTests.xctest --testing-library swift-testing --filter TidyTests

fix: packages
	python3 proto-spec/generate.py
	swift format --in-place --parallel --recursive Package.swift Sources Tests
	$(MAKE) debug
	mkdir -p docs
	$(DEBUG) reference > docs/configuration.md
	$(DEBUG) reference --http > docs/http.md

# Says clearly what is missing before the compiler says it unclearly.
swift:
	@command -v swift > /dev/null || { \
	  echo "Swift $(SWIFT_MIN) or newer is needed and not found: see https://www.swift.org/install/linux/" >&2; exit 1; }
	@version=$$(swift --version 2> /dev/null | sed -n 's/.*Swift version \([0-9][0-9.]*\).*/\1/p' | head -n 1); \
	  lowest=$$(printf '%s\n' "$(SWIFT_MIN)" "$$version" | sort -V | head -n 1); \
	  if [ "$$lowest" != "$(SWIFT_MIN)" ]; then \
	    echo "Swift $(SWIFT_MIN) or newer is needed, this is $${version:-unknown}: see https://www.swift.org/install/linux/" >&2; exit 1; fi; \
	  [ "$$version" = "$$(cat .swift-version)" ] || \
	    echo "warning: Stormo is tested with Swift $$(cat .swift-version), and this is $$version: run 'make test-all' before you deploy" >&2

packages: swift
	@.ci/packages $(PACKAGES)

test-packages: packages
	@.ci/packages $(TEST_PACKAGES)
