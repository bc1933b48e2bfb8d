apiVersion: v2
name: corral
description: A ZooKeeper-compatible coordination service
version: 0.5.0
appVersion: 0.5.0
