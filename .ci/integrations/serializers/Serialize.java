// Runs Apicurio's serializers for check.py. Each line of the input is a job, and gets a line for each of its records:
// the serialized bytes and the headers, in base64.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.DescriptorProtos;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Serializer;

class Serialize {
  static final ObjectMapper JSON = new ObjectMapper();
  static final Map<String, String> SERIALIZERS = Map.of(
      "avro", "avro.AvroKafkaSerializer", "protobuf", "protobuf.ProtobufKafkaSerializer", "json", "jsonschema.JsonSchemaKafkaSerializer");

  public static void main(String[] files) throws Exception {
    List<String> out = new ArrayList<>();
    for (String line : Files.readAllLines(Path.of(files[0]))) {
      run(JSON.readTree(line), out);
    }
    Files.write(Path.of(files[1]), out);
    System.exit(0); // the threads of the registry's clients would go on
  }

  @SuppressWarnings("unchecked")
  static void run(JsonNode job, List<String> out) throws Exception {
    String name = "io.apicurio.registry.serde." + SERIALIZERS.get(job.get("format").asText());
    var serializer = (Serializer<Object>) Class.forName(name).getConstructor().newInstance();
    serializer.configure(JSON.convertValue(job.get("config"), Map.class), job.get("key").asBoolean());
    Reader reader = readerOf(job);
    for (JsonNode record : job.get("records")) {
      var headers = new RecordHeaders();
      byte[] data = serializer.serialize(job.get("topic").asText(), headers, reader.read(record.binaryValue()));
      Map<String, byte[]> named = new LinkedHashMap<>();
      headers.forEach(h -> named.put(h.key(), h.value()));
      out.add(JSON.writeValueAsString(Map.of("data", data, "headers", named)));
    }
  }

  // Reader makes the object that an application would give to the serializer.
  interface Reader {
    Object read(byte[] plain) throws Exception;
  }

  static Reader readerOf(JsonNode job) throws Exception {
    switch (job.get("format").asText()) {
      case "avro":
        var avro = new GenericDatumReader<Object>(new Schema.Parser().parse(job.get("schema").asText()));
        return plain -> avro.read(null, DecoderFactory.get().binaryDecoder(plain, null));
      case "protobuf":
        FileDescriptor[] last = {}; // each file imports the one before it
        for (var file : DescriptorProtos.FileDescriptorSet.parseFrom(job.get("schema").binaryValue()).getFileList()) {
          last = new FileDescriptor[] {FileDescriptor.buildFrom(file, last)};
        }
        var type = last[0].findMessageTypeByName(job.get("key").asBoolean() ? "Key" : "Press");
        return plain -> DynamicMessage.parseFrom(type, plain);
      default:
        return JSON::readTree;
    }
  }
}
