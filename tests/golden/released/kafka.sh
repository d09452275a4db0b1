# Runs Kafka 4.4.0 nodes for live.sh, running.sh and login.sh.
# shellcheck shell=bash
. "$(dirname "$0")/common.sh"
clock=()

mkdir /usr/local/bin/libs
IFS=: read -ra jars <<<"$3"
ln -s "${jars[@]}" /usr/local/bin/libs
java=(java -Xmx400m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '/usr/local/bin/libs/*')
printf '%s\n' rootLogger.level=INFO rootLogger.appenderRef.out.ref=Out appender.out.type=Console appender.out.name=Out \
  appender.out.layout.type=PatternLayout 'appender.out.layout.pattern=[%d] %p %m (%c)%n' >/usr/local/bin/log4j2.properties

tool() { "${java[@]}" "org.apache.kafka.tools.$1" --bootstrap-server 127.0.0.1:9092 "${@:2}"; }

# Starts the node in the current folder, and sets $pid.
start() {
  "${java[@]}" -Dlog4j2.configurationFile=/usr/local/bin/log4j2.properties kafka.Kafka "$PWD/server.properties" \
    >"$PWD/server.log" 2>&1 &
  pid=$!
  eventually grep -q 'Kafka Server started' server.log
}
crash() { kill -KILL "$1" && { wait "$1" 2>/dev/null || true; }; }
settings=(log.retention.ms=-1 log.cleaner.enable=false log.index.size.max.bytes=4800)
