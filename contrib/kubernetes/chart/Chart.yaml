apiVersion: v2
name: corral
description: A ZooKeeper-compatible coordination service
version: 0.7.0
appVersion: 0.7.0
