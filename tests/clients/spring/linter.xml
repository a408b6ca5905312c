<?xml version="1.0" encoding="UTF-8"?>
<!-- Error Prone has its own class path. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>confman</groupId>
  <artifactId>linter</artifactId>
  <version>0</version>

  <dependencies>
    <dependency>
      <groupId>com.google.errorprone</groupId>
      <artifactId>error_prone_core</artifactId>
      <version>2.54.0</version>
    </dependency>
  </dependencies>
</project>
