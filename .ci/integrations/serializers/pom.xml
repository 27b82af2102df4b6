<?xml version="1.0" encoding="UTF-8"?>
<!-- Apicurio's serializers, for .ci/integrations/serializers/check.py: mvn resolves them and lays them out, nothing is compiled. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>aggrun.ci</groupId>
  <artifactId>serializers</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <!-- check.py sets apicurio.version, and apicurio.avro, apicurio.protobuf and apicurio.json to the names of that version. -->
  <dependencies>
    <dependency>
      <groupId>io.apicurio</groupId>
      <artifactId>${apicurio.avro}</artifactId>
      <version>${apicurio.version}</version>
    </dependency>
    <dependency>
      <groupId>io.apicurio</groupId>
      <artifactId>${apicurio.protobuf}</artifactId>
      <version>${apicurio.version}</version>
    </dependency>
    <dependency>
      <groupId>io.apicurio</groupId>
      <artifactId>${apicurio.json}</artifactId>
      <version>${apicurio.version}</version>
    </dependency>
  </dependencies>
</project>
