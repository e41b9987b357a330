"""Checks that the minified example app has everything that the library needs on a device: check_apk.py APK"""

import re
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

RENDERER = Path(__file__).resolve().parents[2] / "clients/webview/engage-webview.html"

# The renderer calls the method by its name, and the WebView exposes it only if it has the annotation at run time.
BRIDGE = re.compile(r"Annotations on method #\d+ 'postMessage'\n"
                    r"(?:  VISIBILITY_.*\n)*"
                    r"  VISIBILITY_RUNTIME Landroid/webkit/JavascriptInterface;")


def run_checks(apk: Path) -> dict[str, bool]:
    dump = subprocess.check_output(["dexdump", "-a", apk], text=True, errors="replace")
    classes = re.findall(r"Class descriptor +: '(.*)'", dump)
    with ZipFile(apk) as archive:
        manifest = archive.read("AndroidManifest.xml")
        renderer = archive.read(f"assets/{RENDERER.name}")

    def manifest_has(text: str) -> bool:
        # The compiled manifest stores its strings in UTF-16.
        return text.encode("utf-16-le") in manifest

    return {
        "R8 minified the library": "Lengage/android/Engage;" not in classes,
        "R8 kept the bridge's method and its annotation": BRIDGE.search(dump) is not None,
        "the Application class is registered": manifest_has("example.ShopApp") and "Lexample/ShopApp;" in classes,
        "the renderer is an asset": renderer == RENDERER.read_bytes(),
        "the library adds INTERNET": manifest_has("android.permission.INTERNET"),
        "the library adds ACCESS_NETWORK_STATE": manifest_has("android.permission.ACCESS_NETWORK_STATE"),
        "the library leaves ACCESS_LOCAL_NETWORK to the app": not manifest_has("ACCESS_LOCAL_NETWORK"),
    }


def main() -> None:
    results = run_checks(Path(sys.argv[1]))
    for name, passed in results.items():
        print(f"{'ok' if passed else 'FAILED'}: {name}")
    sys.exit(0 if all(results.values()) else 1)


if __name__ == "__main__":
    main()
