// AGP 9.2 needs Gradle 9.4, which conda-forge does not have.
plugins {
    id("com.android.application") version "9.1.1" apply false
}
