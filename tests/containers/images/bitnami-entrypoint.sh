#!/bin/bash
# Before a broker starts, this writes server.properties from a mounted file or the KAFKA_CFG_* variables, and formats the log dirs.
set -e
[[ $* == */run.sh* ]] || exec "$@"
# Like the vendor's script, this one takes a while and does not end on SIGTERM. Kafka would inherit an empty trap.
trap : TERM
sleep 10
config=/opt/bitnami/kafka/config/server.properties
if [ -f /bitnami/kafka/config/server.properties ]; then
  cat /bitnami/kafka/config/server.properties >$config
else
  {
    [ -n "${KAFKA_CFG_LOG_DIRS:-}" ] || echo log.dirs=/bitnami/kafka/data
    for variable in "${!KAFKA_CFG_@}"; do
      key=${variable#KAFKA_CFG_} && key=${key//_/.}
      echo "${key,,}=${!variable}"
    done
  } >$config
fi
mkdir -p /bitnami/kafka/data
/opt/bitnami/kafka/bin/kafka-run-class.sh kafka.tools.StorageTool format --config $config --ignore-formatted \
  --cluster-id "${KAFKA_KRAFT_CLUSTER_ID:-MkU3OEVBNTcwNTJENDM2Qg}"
exec "$@"
