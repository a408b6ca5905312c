<!-- Without an appender: the tests provoke many failures, and check the messages that matter themselves. -->
<configuration>
  <root level="INFO"/>
</configuration>
