plugins {
    id("com.android.application")
}

val hasBuiltInKotlin = extensions.findByName("kotlin") != null
if (!hasBuiltInKotlin) pluginManager.apply("org.jetbrains.kotlin.android")

android {
    namespace = "example.shop"
    compileSdk = 35
    defaultConfig {
        minSdk = 26
        targetSdk = 35
    }
    compileOptions {
        sourceCompatibility = JavaVersion.VERSION_17
        targetCompatibility = JavaVersion.VERSION_17
    }
    buildTypes.named("release") {
        isMinifyEnabled = true
        proguardFiles("proguard-rules.pro")
    }
    // Android's lint needs the real SDK.
    lint.checkReleaseBuilds = false
}

tasks.withType<org.jetbrains.kotlin.gradle.tasks.KotlinCompile>().configureEach {
    compilerOptions.jvmTarget.set(org.jetbrains.kotlin.gradle.dsl.JvmTarget.JVM_17)
}
