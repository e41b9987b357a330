apiVersion: v2
name: engage
description: "A delivery node for live engagements: surveys, tours, banners and prompts reach a person once."
type: application
version: 0.2.0
appVersion: "0.2.0"
# For minReadySeconds of a StatefulSet.
kubeVersion: ">=1.25.0-0"
