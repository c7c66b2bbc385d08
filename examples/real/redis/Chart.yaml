apiVersion: v2
name: redis
description: Three Redis servers, each with a Sentinel.
version: 1.0.0
