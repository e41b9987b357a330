"""Creates a stand-in for the Android SDK: stand_in_sdk.py ANDROID_ALL_JAR JDK_FOLDER SDK_FOLDER

The Android Gradle plugin (AGP) gets R8 and aapt2 through Maven. From the SDK, it needs only the platform's classes and
resources, which Robolectric's android-all and the JDK also have. It requires the build tools to exist, but runs none
of them for this app, so they are empty files.
"""

import sys
from pathlib import Path
from zipfile import ZipFile

API_LEVEL = 35
# Android 15 has the API of Java 17. ct.sym names each release with one digit in base 36.
JAVA_17 = "H"
ANDROID_ENTRIES = ("android/", "org/json/", "org/xmlpull/", "AndroidManifest.xml", "resources.arsc")

# The defaults of AGP 8.13 and 9.1.
BUILD_TOOLS_VERSIONS = (35, 36)
BUILD_TOOLS = ("aapt", "aapt2", "aidl", "dexdump", "llvm-rs-cc", "bcc_compat", "split-select", "zipalign",
               "lld-bin/lld", "renderscript/include", "renderscript/clang-include", "aarch64-linux-android-ld",
               "arm-linux-androideabi-ld", "i686-linux-android-ld", "mipsel-linux-android-ld",
               "x86_64-linux-android-ld")

PACKAGE_XML = """\
<common:repository
    xmlns:common="http://schemas.android.com/repository/android/common/02"
    xmlns:generic="http://schemas.android.com/repository/android/generic/02"
    xmlns:sdk="http://schemas.android.com/sdk/android/repo/repository2/03"
    xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
  <localPackage path="{path}">
    <type-details xsi:type="{details_type}">{details}</type-details>
    <revision><major>{major}</major><minor>0</minor><micro>0</micro></revision>
    <display-name>Stand-in</display-name>
  </localPackage>
</common:repository>
"""


def add_jdk_classes(jar: ZipFile, jdk: Path, module: str) -> None:
    """Adds the module's API in Java 17. ct.sym stores it for `javac --release`, as RELEASES/MODULE/CLASS.sig."""
    with ZipFile(jdk / "lib/ct.sym") as signatures:
        for name in signatures.namelist():
            releases, _, path = name.partition("/")
            if JAVA_17 in releases and path.startswith((f"{module}/java/", f"{module}/javax/")) and path.endswith(".sig"):
                jar.writestr(path.removeprefix(f"{module}/").removesuffix(".sig") + ".class", signatures.read(name))


def create_platform(sdk: Path, android_all: Path, jdk: Path) -> None:
    folder = sdk / "platforms" / f"android-{API_LEVEL}"
    folder.mkdir(parents=True)

    with ZipFile(android_all) as source, ZipFile(folder / "android.jar", "w") as jar:
        for name in source.namelist():
            if name.startswith(ANDROID_ENTRIES):
                jar.writestr(name, source.read(name))
        add_jdk_classes(jar, jdk, "java.base")
        add_jdk_classes(jar, jdk, "java.logging")
        source.extract("build.prop", folder)
    with ZipFile(folder / "core-for-system-modules.jar", "w") as jar:
        add_jdk_classes(jar, jdk, "java.base")

    (folder / "framework.aidl").touch()
    (folder / "source.properties").write_text(f"Pkg.Revision=1\nAndroidVersion.ApiLevel={API_LEVEL}\n")
    details = f'<api-level>{API_LEVEL}</api-level><base-extension>true</base-extension><layoutlib api="15"/>'
    (folder / "package.xml").write_text(PACKAGE_XML.format(
        path=f"platforms;{folder.name}", details_type="sdk:platformDetailsType", details=details, major=1))


def create_build_tools(sdk: Path, major: int) -> None:
    folder = sdk / "build-tools" / f"{major}.0.0"
    for name in BUILD_TOOLS:
        tool = folder / name
        tool.parent.mkdir(parents=True, exist_ok=True)
        tool.touch()
    ZipFile(folder / "core-lambda-stubs.jar", "w").close()

    (folder / "source.properties").write_text(f"Pkg.Revision={folder.name}\n")
    (folder / "package.xml").write_text(PACKAGE_XML.format(
        path=f"build-tools;{folder.name}", details_type="generic:genericDetailsType", details="", major=major))


def main() -> None:
    android_all, jdk, sdk = map(Path, sys.argv[1:])
    create_platform(sdk, android_all, jdk)
    for major in BUILD_TOOLS_VERSIONS:
        create_build_tools(sdk, major)


if __name__ == "__main__":
    main()
