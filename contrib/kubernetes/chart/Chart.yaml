apiVersion: v2
name: corral
description: A coordination service that takes ZooKeeper's place
version: 0.4.0
appVersion: 0.4.0
