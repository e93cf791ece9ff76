<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Kafka 3, for fetch.py. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>tidemark.tests</groupId>
  <artifactId>old-kafka</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>3.7.2</version>
    </dependency>
    <!-- Without it a broker does not say why it cannot start. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
