"""Hatchling, extended so that the `demo` extra also installs the metalocal in this source tree.

metalocal is not on PyPI, so it can only be required by path. A path is valid only while pip
installs from this tree. The requirement is therefore added to the metadata that pip resolves and,
deviating from PEP 517, left out of the wheel, which must install on any machine. The wheel does
not need it: the requirement only adds the `metalocal` command.
"""

from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

from hatchling import build
from hatchling.build import *  # noqa: F403  all other hooks are unchanged


def prepare_metadata_for_build_wheel(
    metadata_directory: str,
    config_settings: dict[str, str] | None = None,
) -> str:
    """Write the wheel's metadata plus the requirement, and return the .dist-info name."""
    # Hatchling does not offer this hook to pip, so the metadata is read from a wheel.
    with TemporaryDirectory() as directory:
        wheel = Path(directory, build.build_wheel(directory, config_settings))
        with ZipFile(wheel) as archive:
            (name,) = (each for each in archive.namelist() if each.endswith(".dist-info/METADATA"))
            metadata = Path(archive.extract(name, metadata_directory))
    source = Path(__file__).resolve().with_name("metalocal").as_uri()
    requirement = f"\nRequires-Dist: metalocal @ {source} ; extra == 'demo'\n\n"
    metadata.write_bytes(metadata.read_bytes().replace(b"\n\n", requirement.encode(), 1))
    return metadata.parent.name
