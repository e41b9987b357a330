"""Finds the binaries and packaging files that the deployment tests install."""

import lzma
import os
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CACHE = (ROOT / os.environ.get("CARGO_TARGET_DIR", "target")).resolve() / "deploy"
# The release from which the tests upgrade.
RELEASED = "a4dfb19"


def current_binary() -> Path:
    """Returns the binary under test."""
    binary = Path(os.environ.get("ENGAGE_BIN", ""))
    if not binary.is_file():
        raise SystemExit("ENGAGE_BIN does not name a file; hint: run this stage with .ci/full")
    return binary.resolve()


def released_binary() -> Path:
    """Returns the binary of the release. See "Released binaries" in tests/released/README.md."""
    name = f"engage-{RELEASED}"
    source = os.environ.get("ENGAGE_RELEASED")
    binary = Path(source, name) if source and source != "build" else CACHE / name
    if binary.is_file():
        return binary.resolve()
    archive = ROOT.parent / "shared/released" / f"{name}.xz"
    if source != "build" and (source or not archive.exists()):
        raise SystemExit(f"{binary if source else archive} is missing; hint: set ENGAGE_RELEASED as tests/released/README.md describes")
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        if source == "build":
            export_released(Path(scratch))
            subprocess.run(["cargo", "build", "--release", "--locked", "--bin", "engage", "--target-dir", "target"], cwd=scratch, check=True)
            built = Path(scratch, "target/release/engage")
        else:
            built = Path(scratch, name)
            built.write_bytes(lzma.decompress(archive.read_bytes()))
            built.chmod(0o755)
        return built.rename(binary)


def export_released(folder: Path, *paths: str) -> None:
    """Writes the release's version of the paths, or of all files, to the folder."""
    folder.mkdir(parents=True, exist_ok=True)
    archive = subprocess.run(["git", "archive", RELEASED, *paths], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
