#!/bin/bash
# Stands in for the health check of Bitnami's image, which needs no quorum.
[ "$(printf ruok | nc -w "$ZOO_HC_TIMEOUT" localhost "$ZOO_PORT_NUMBER")" = imok ]
