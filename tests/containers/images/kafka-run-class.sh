#!/bin/bash
# Runs a class of Kafka in a small JVM.
home=$(dirname "$0")/..
jars=$(printf '%s:' "$home"/libs/*.jar)
case $jars in
  *log4j-core*) logging=-Dlog4j2.configurationFile=$home/config/log4j2.properties ;;
  *) logging=-Dlog4j.configuration=file:$home/config/log4j.properties ;;
esac
read -ra options <<<"${KAFKA_HEAP_OPTS:--Xmx300m} ${KAFKA_OPTS:-}"
exec "$JAVA_HOME/bin/java" "${options[@]}" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC \
  "-Dkafka.logs.dir=$home/logs" "$logging" -cp "${jars%:}" "$@"
