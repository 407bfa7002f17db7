"""Builds the image as "Behind a mirror" describes: from another index, and without a network."""

import platform
import re
import shutil
import subprocess
from dataclasses import replace
from zipfile import ZipFile

import pytest

from hooks import __version__
from tests.support.docs.pages import ROOT, commands
from tests.support.images import bases
from tests.support.images.buildah import temporary_store
from tests.support.images.context import copy_context
from tests.support.mirror import serving
from tests.support.tools.programs import PYTHON

IMAGE = "localhost/database-hooks:test"
BUILD, DOWNLOAD = commands("Behind a mirror")
VERSION = f"database-hooks {__version__}"


def download(directory, machine):
    """Run the page's command for an architecture, and return the directory with the wheels."""
    shutil.copy(ROOT / "requirements.txt", directory)
    script = DOWNLOAD.replace("x86_64", machine).replace("python3", PYTHON)
    subprocess.run(["/bin/sh", "-ec", script], cwd=directory, check=True)
    return directory / "wheels"


def output_of(buildah, *command):
    """Run a command in a new container of the image, and return its output."""
    container = buildah("from", "--pull-never", IMAGE)
    return subprocess.check_output(buildah.run_argv(container, "--", *command), text=True).strip()


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    return download(tmp_path_factory.mktemp("download"), platform.machine())


@pytest.fixture(scope="module")
def buildah(tmp_path_factory):
    with temporary_store(tmp_path_factory.mktemp("buildah")) as buildah:
        bases.add_python(buildah)
        yield buildah


@pytest.fixture
def checkout(tmp_path):
    return copy_context(tmp_path / "checkout")


@pytest.fixture
def company_base(buildah, authority, tmp_path):
    """Add the base image that the page names. Its pip trusts only the mirror's CA."""
    (name,) = re.findall(r"BASE_IMAGE=(\S+)", BUILD)
    shutil.copy(authority.ca_file, tmp_path / "ca.crt")
    dockerfile = tmp_path / "Dockerfile"
    dockerfile.write_text(f"FROM {bases.PYTHON}\nCOPY ca.crt /\nENV PIP_CERT=/ca.crt\n")
    buildah.build(name, dockerfile, tmp_path)


@pytest.mark.usefixtures("company_base")
def test_arguments_select_the_base_image_and_the_index(buildah, checkout, wheels, authority):
    (checkout / "wheels").mkdir()  # as after a failed download
    with serving(wheels, authority) as mirror:
        command = BUILD.replace("https://pypi.example.internal/simple", mirror.url)
        arguments = [f"--build-arg={each}" for each in re.findall(r"--build-arg (\S+)", command)]
        buildah.build(IMAGE, checkout / "Dockerfile", checkout, *arguments)

    output = output_of(buildah, "sh", "-c", "python -m hooks --version; env | grep PIP_")
    assert mirror.downloaded == {path.name for path in wheels.iterdir()}
    assert output.splitlines() == [VERSION, "PIP_CERT=/ca.crt"]


def test_downloaded_wheels_need_no_network_and_stay_out_of_the_image(buildah, checkout, wheels):
    shutil.copytree(wheels, checkout / "wheels")
    offline = replace(buildah, is_offline=True)

    offline.build(IMAGE, checkout / "Dockerfile", checkout)

    output = output_of(buildah, "sh", "-c", "python -m hooks --version; ls /app")
    assert output.splitlines() == [VERSION, "LICENSE", "hooks"]


def test_downloaded_wheel_with_another_hash_fails_the_build(buildah, checkout, wheels):
    shutil.copytree(wheels, checkout / "wheels")
    (path,) = checkout.glob("wheels/flask-*.whl")
    with ZipFile(path, "a") as wheel:
        wheel.writestr("added.py", "")

    with pytest.raises(AssertionError, match="DO NOT MATCH THE HASHES"):
        buildah.build(IMAGE, checkout / "Dockerfile", checkout)


def test_download_works_for_the_other_architecture(tmp_path):
    (other,) = {"aarch64", "x86_64"} - {platform.machine()}
    wheels = download(tmp_path, other)
    (driver,) = wheels.glob("psycopg_binary-*")
    assert driver.stem.endswith(other)
