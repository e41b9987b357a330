# This file replaces the plugin's default rules. Those keep every JavascriptInterface method, and would hide a mistake
# in the library's own rule.

# The stand-in for the SDK refers to internal classes that it does not contain.
-dontwarn com.android.**
-dontwarn jdk.internal.**
-dontwarn sun.**
