<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Kafka 2 and its ZooKeeper, for fetch.py. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>tidemark.tests</groupId>
  <artifactId>old-kafka</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.12</artifactId>
      <version>2.2.2</version>
    </dependency>
    <!-- The client of Kafka's own 3.4.13 resolves no address since Java 14. -->
    <dependency>
      <groupId>org.apache.zookeeper</groupId>
      <artifactId>zookeeper</artifactId>
      <version>3.4.12</version>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <!-- Without it a broker does not say why it cannot start. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
