import java.util.*;

/** Prints the feature levels and the metadata record versions that the Kafka release on the class path can load. */
public class MetadataSupport {
    static Object call(Object target, String method) throws Exception {
        var found = target.getClass().getMethod(method);
        found.setAccessible(true);
        return found.invoke(target);
    }

    public static void main(String[] args) throws Exception {
        Class<?> features = Class.forName("org.apache.kafka.controller.QuorumFeatures");
        Map<?, ?> supported = null;
        for (var method : features.getMethods()) {
            if (method.getName().matches("default(Supported)?FeatureMap")) {
                supported = (Map<?, ?>) (method.getParameterCount() == 0 ? method.invoke(null) : method.invoke(null, false));
            }
        }
        for (var feature : new TreeMap<>(supported).entrySet()) {
            Object range = feature.getValue();
            System.out.println("feature " + feature.getKey() + " " + call(range, "min") + " " + call(range, "max"));
        }
        for (Object type : Class.forName("org.apache.kafka.common.metadata.MetadataRecordType").getEnumConstants()) {
            System.out.println("record " + call(type, "id") + " " + call(type, "lowestSupportedVersion") + " " + call(type, "highestSupportedVersion"));
        }
    }
}
