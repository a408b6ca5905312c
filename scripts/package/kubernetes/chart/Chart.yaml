apiVersion: v2
name: confman
description: A replicated configuration service
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.28.0-0"
