plugins {
    id("com.android.library")
}

// Android Gradle plugin 9 compiles Kotlin itself, and rejects the Kotlin plugin that version 8 needs.
val hasBuiltInKotlin = extensions.findByName("kotlin") != null
if (!hasBuiltInKotlin) pluginManager.apply("org.jetbrains.kotlin.android")

android {
    namespace = "engage.android"
    // A higher level here, or newer bytecode below, would make every app raise its own.
    compileSdk = 35
    defaultConfig {
        minSdk = 26
        consumerProguardFiles("consumer-rules.pro")
    }
    compileOptions {
        sourceCompatibility = JavaVersion.VERSION_17
        targetCompatibility = JavaVersion.VERSION_17
    }
    sourceSets.named("main") {
        kotlin.directories.add("../kotlin")
        assets.directories.add("../webview")
    }
}

tasks.withType<org.jetbrains.kotlin.gradle.tasks.KotlinCompile>().configureEach {
    compilerOptions.jvmTarget.set(org.jetbrains.kotlin.gradle.dsl.JvmTarget.JVM_17)
    exclude("Adapter.kt")
}

// OkHttp 5.5 requires every app to compile against SDK platform 37.
dependencies { implementation("com.squareup.okhttp3:okhttp:4.12.1") }
