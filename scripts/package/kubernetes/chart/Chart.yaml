apiVersion: v2
name: confman
description: A replicated configuration service
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.28.0-0"
