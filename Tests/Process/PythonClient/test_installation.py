"""Installs the packages outside the checkout. Their dependencies come from the tests' environment, so nothing is downloaded."""

import shutil
import sys
import sysconfig
import venv
import zipapp

import kit
import pytest

PIP = ["-m", "pip", "--quiet", "--disable-pip-version-check", "--no-cache-dir"]
OFFLINE = ["--no-index", "--no-build-isolation"]
PROGRAM = """
import pathlib, sys, kombu.transport
assert "stormo" not in sys.modules and kombu.Connection("stormos://host").transport.driver_name == "stormo"
import stormo
folder = pathlib.Path(stormo.__file__).parent
stormo.Client(sys.argv[1]).put(sys.argv[2], [folder.is_relative_to(sys.prefix), (folder / "py.typed").exists()])
"""


@pytest.mark.parametrize("origin", ["wheel", "git", "archive", "folder"])
def test_an_installed_package_works(cluster, other, name, tmp_path, origin):
    options = {"cwd": tmp_path, "env": {"PATH": kit.ENVIRONMENT["PATH"], "HOME": str(tmp_path)}}
    repository = tmp_path / "repository"
    shutil.copytree(kit.PACKAGE, repository / "clients/python")
    if origin == "wheel":
        kit.run(sys.executable, *PIP, "wheel", *OFFLINE, "--no-deps", repository / "clients/python", **options)
        (requirement,) = tmp_path.glob("stormo-*-py3-none-any.whl")
        shutil.rmtree(repository)
    elif origin == "archive":
        requirement = shutil.make_archive(tmp_path / "stormo", "gztar", repository / "clients", "python")
    elif origin == "folder":
        requirement = repository / "clients/python"
    else:
        for command in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@invalid", "commit", "-mtest"]):
            kit.run("git", "-C", repository, *command, **options)
        requirement = f"git+{repository.as_uri()}#subdirectory=clients/python"

    venv.create(tmp_path / "environment", symlinks=True)
    (packages,) = tmp_path.glob("environment/lib/python*/site-packages")
    (packages / "tests.pth").write_text(sysconfig.get_path("purelib"))
    python = tmp_path / "environment/bin/python"
    kit.run(python, *PIP, "install", *OFFLINE, requirement, **options)
    kit.run(python, "-c", PROGRAM, cluster.urls[0], name, **options)
    assert other.get(name).value == [True, True]


@pytest.mark.parametrize("way", ["target", "zipapp", "setting"])
def test_celery_finds_the_transport_where_no_pth_file_is_read(tmp_path, way):
    options = {"cwd": tmp_path, "env": {"PATH": kit.ENVIRONMENT["PATH"], "HOME": str(tmp_path)}}
    target, source = tmp_path / "target", shutil.copytree(kit.PACKAGE, tmp_path / "source")
    kit.run(sys.executable, *PIP, "install", *OFFLINE, "--no-deps", "--target", target, source, **options)
    settings = {}
    if way == "setting":
        shutil.rmtree(next(target.glob("*.dist-info")))
        settings = {"broker_transport": "stormo.celery:TLSTransport"}
    program = f"import celery; print(celery.Celery(broker='stormos://host', changes={settings}).connection().transport.scheme)"
    (target / "__main__.py").write_text(program)
    if way == "zipapp":
        zipapp.create_archive(target, target := tmp_path / "program.pyz")
    assert kit.run(sys.executable, target, **options) == "stormos\n"


@pytest.mark.parametrize("flags", [[], ["--install-links"]], ids=["linked", "copied"])
def test_npm_builds_the_folder_that_it_installs(cluster, other, name, tmp_path, flags):
    """All other tests of the TypeScript package install its archive."""
    source = shutil.copytree(kit.PROJECT / "clients/typescript", tmp_path / "source", ignore=shutil.ignore_patterns("dist"))
    (project := tmp_path / "project").mkdir()
    (project / "package.json").write_text("{}")
    kit.run("npm", "--offline", "--no-audit", "--no-update-notifier", "--cache", tmp_path / "cache", "install", *flags, source, cwd=project)
    program = f'import {{ Client }} from "stormo"; await new Client("{cluster.urls[0]}").put("{name}", 1);'
    kit.run("node", "--input-type=module", "--eval", program, cwd=project)
    assert other.get(name).value == 1
