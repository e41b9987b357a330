apiVersion: v2
name: engage
description: "Delivers surveys, tours and banners once per user, across devices and failovers."
type: application
version: 0.9.0
appVersion: "0.9.0"
# Required for minReadySeconds on a StatefulSet.
kubeVersion: ">=1.25.0-0"
