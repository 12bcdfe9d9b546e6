<?xml version="1.0" encoding="UTF-8"?>
<!-- The libraries of Workloads.java. The Go program has Maven fetch them. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe</groupId>
  <artifactId>pekko-workloads</artifactId>
  <version>0</version>
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.apache.pekko</groupId><artifactId>pekko-bom_2.13</artifactId><version>1.7.0</version>
        <type>pom</type><scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <dependencies>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-cluster-sharding-typed_2.13</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-persistence-typed_2.13</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-serialization-jackson_2.13</artifactId></dependency>
    <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-persistence-jdbc_2.13</artifactId><version>1.1.1</version></dependency>
    <dependency><groupId>org.postgresql</groupId><artifactId>postgresql</artifactId><version>42.7.4</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>2.0.16</version></dependency>
  </dependencies>
</project>
