/** The tests run as Android, because only Android has a back button. */
module.exports = {
  preset: "@react-native/jest-preset",
  roots: ["tests"],
  haste: { defaultPlatform: "android", platforms: ["android", "native"] },
  transform: { "\\.js$": ["babel-jest", { presets: ["module:@react-native/babel-preset"] }] },
  // Apps do not transform the SDK either.
  transformIgnorePatterns: ["node_modules/(?!(react-native|@react-native)/)", "<rootDir>/dist/"],
  moduleNameMapper: { "^react-native-webview$": "<rootDir>/tests/chromium-webview.js" },
  testTimeout: 120_000,
};
