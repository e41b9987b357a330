# The renderer calls this method by its name, and the WebView requires its annotation.
-keepattributes RuntimeVisibleAnnotations
-keepclassmembers class engage.android.** {
    @android.webkit.JavascriptInterface <methods>;
}
