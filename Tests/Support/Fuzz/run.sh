#!/bin/bash
# Builds the libFuzzer program and runs its targets one after another.
#
#   Tests/Support/Fuzz/run.sh SECONDS [TARGET...]     SECONDS for each target; 0 only builds
#
# The parsers need no other package, so swiftc compiles them directly and the normal build stays as it is.
# The corpus in .build/fuzz/corpus grows from run to run. An input that fails is saved in .build/fuzz/findings.
set -euo pipefail
cd "$(dirname "$0")/../../.."

seconds=${1:?usage: Tests/Support/Fuzz/run.sh SECONDS [TARGET...]}
shift
targets=("$@")
[ $# -gt 0 ] || targets=(frames messages batches captures json csv zones dates workbooks calendars nem12 dsmr forms signatures)
out=${STORMO_FUZZ_DIR:-.build/fuzz}
flags=(-O -wmo -gline-tables-only -swift-version 6 -package-name stormo -parse-as-library -enable-testing
  -enable-upcoming-feature InternalImportsByDefault "-sanitize=fuzzer,address" -I "$out" -I Sources/Wire/CLZ4
  -I Sources/Agents/CExpat -I Sources/Agents/CMinizip)
objects=()

# compile MODULE "IMPORTED MODULES" SOURCES...: compiles a module if a source or an imported module is newer than it.
compile() {
  local name=$1 imports=$2 object=$out/$1.o inputs sources import
  shift 2
  mapfile -t sources < <(find "$@" -name '*.swift' | sort)
  inputs=("$0" "${sources[@]}")
  for import in $imports; do inputs+=("$out/$import.o"); done
  objects+=("$object")
  if [ -e "$object" ] && [ -z "$(find "${inputs[@]}" -newer "$object")" ]; then return; fi
  echo "Compiling $name"
  swiftc "${flags[@]}" -module-name "$name" -emit-module-path "$out/$name.swiftmodule" -c -o "$object" "${sources[@]}"
}

mkdir -p "$out/findings"
compile Wire "" Sources/Wire/Wire
compile Membership Wire Sources/Node/Membership
compile JSON "" Sources/Shared/JSON
compile CSV "" Sources/Agents/CSV
compile WireProbe "Wire JSON" Sources/Wire/WireProbe/{Capture,Fields}
compile TimeZones Wire Sources/Shared/TimeZones
compile Tables "Wire JSON CSV" Sources/Agents/Tables
compile Settings Wire Sources/Shared/Settings
energy=Sources/Agents/EnergyGuard
compile EnergyGuardRules "Wire JSON TimeZones" $energy/Rules
# Of these modules only the parsers are compiled, because the rest needs SwiftNIO.
compile ApplicationKit "TimeZones JSON" Sources/Agents/ApplicationKit/{ZoneFile,FieldError+Description}.swift \
  Tests/Support/Fuzz/StandIns
compile EnergyGuard "Tables Settings EnergyGuardRules ApplicationKit" $energy/Import $energy/Store/EnergyTime.swift \
  $energy/Calendar/{CalendarEvent,CalendarFile,DateList,ICalendar,Recurrence}.swift \
  $energy/Devices/{Payloads,CachedRegister.swift,DeviceState.swift,DeviceValues.swift} \
  $energy/Devices/{FieldMapping,MeterCapture,MeterMessage}.swift $energy/Double+Thousandths.swift
compile Gateway "Wire JSON" Sources/Gateway/SQS/Protocol Sources/Gateway/HTTP/PercentCoding.swift
compile Fuzz "Gateway Wire Membership JSON CSV WireProbe TimeZones Tables EnergyGuard" Tests/Support/Fuzz/*.swift
swiftc -use-ld=lld -sanitize=fuzzer,address -o "$out/stormo-fuzz" "${objects[@]}" -llz4 -lexpat -lminizip -lz -lFoundationEssentials
python3 Tests/Support/Fuzz/seeds.py "$out/corpus"
[ "$seconds" -gt 0 ] || exit 0

# The Swift runtime keeps its caches until the process ends, which the leak detector would report.
export ASAN_OPTIONS=detect_leaks=0 SWIFT_BACKTRACE=enable=no
status=0
for target in "${targets[@]}"; do
  log=$out/$target.log
  TIMEFORMAT='%0U'
  if cpu=$({ time STORMO_FUZZ_TARGET=$target "$out/stormo-fuzz" "$out/corpus/$target" -max_total_time="$seconds" \
    -max_len=4096 -timeout=25 -print_final_stats=1 -artifact_prefix="$out/findings/$target-" > "$log" 2>&1; } 2>&1); then
    echo "$target: no finding in $(sed -n 's/^stat::number_of_executed_units: *//p' "$log") executions, $cpu s of CPU time"
  else
    grep -av "^#[0-9]" "$log" | tail -n 40
    echo "$target: FAILED; repeat it with STORMO_FUZZ_TARGET=$target $out/stormo-fuzz $out/findings/FILE"
    status=1
  fi
done
exit $status
