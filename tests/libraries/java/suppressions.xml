<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE suppressions PUBLIC "-//Checkstyle//DTD SuppressionFilter Configuration 1.2//EN"
  "https://checkstyle.org/dtds/suppressions_1_2.dtd">
<suppressions>
  <!-- Google's style demands a class in a package, but an example has to run wherever it is copied. -->
  <suppress id="CompactSourceFileNotAllowed" files="/examples/[^/]+$"/>
</suppressions>
