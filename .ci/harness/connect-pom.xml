<?xml version="1.0" encoding="UTF-8"?>
<!-- What .ci/harness/connect starts: mvn resolves it and lays it out under .kafka/, nothing is compiled. Each profile
     fills one folder, because a plugin's libraries must stay apart from the worker's. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>aggrun.ci</groupId>
  <artifactId>connect</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <!-- docs/guides/exporting-results.md names these versions, and the check `connect` compares them. -->
  <properties>
    <kafka.version>4.4.0</kafka.version>
    <debezium.version>3.6.0.Final</debezium.version>
    <apicurio.version>2.6.13.Final</apicurio.version>
  </properties>

  <build>
    <directory>${layout}/target</directory>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <phase>process-resources</phase>
            <goals><goal>${goal}</goal></goals>
            <configuration>
              <outputDirectory>${layout}/${folder}</outputDirectory>
              <includeScope>runtime</includeScope>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>worker</id>
      <properties>
        <goal>copy-dependencies</goal>
        <folder>lib</folder>
      </properties>
      <dependencies>
        <dependency>
          <groupId>org.apache.kafka</groupId>
          <artifactId>connect-runtime</artifactId>
          <version>${kafka.version}</version>
        </dependency>
        <!-- Kafka logs to slf4j and brings no binding of its own. -->
        <dependency>
          <groupId>org.apache.logging.log4j</groupId>
          <artifactId>log4j-slf4j-impl</artifactId>
          <version>2.26.1</version>
        </dependency>
      </dependencies>
    </profile>

    <profile>
      <id>sink</id>
      <properties>
        <goal>unpack-dependencies</goal>
        <folder>plugins</folder>
      </properties>
      <dependencies>
        <!-- The archive has a folder with all that the connector needs, including the drivers. -->
        <dependency>
          <groupId>io.debezium</groupId>
          <artifactId>debezium-connector-jdbc</artifactId>
          <version>${debezium.version}</version>
          <classifier>plugin</classifier>
          <type>tar.gz</type>
          <exclusions>
            <exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion>
          </exclusions>
        </dependency>
      </dependencies>
    </profile>

    <profile>
      <id>converter</id>
      <properties>
        <goal>copy-dependencies</goal>
        <folder>plugins/apicurio-converter</folder>
      </properties>
      <dependencies>
        <dependency>
          <groupId>io.apicurio</groupId>
          <artifactId>apicurio-registry-utils-converter</artifactId>
          <version>${apicurio.version}</version>
          <exclusions>
            <!-- The worker provides Kafka's own classes. -->
            <exclusion><groupId>org.apache.kafka</groupId><artifactId>*</artifactId></exclusion>
          </exclusions>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
