apiVersion: v2
name: federation
description: One region of a Federation, or a witness
type: application
version: 0.3.0
appVersion: 0.3.0
# For ordinals that begin with 1, the label with a pod's ordinal, and the pause before a container stops.
kubeVersion: ">=1.30.0-0"
