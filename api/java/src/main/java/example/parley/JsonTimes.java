package example.parley;

import static java.time.format.DateTimeFormatter.ISO_LOCAL_DATE_TIME;
import static java.time.format.DateTimeFormatter.ISO_LOCAL_TIME;
import static java.time.format.DateTimeFormatter.ISO_OFFSET_DATE_TIME;
import static java.time.format.DateTimeFormatter.ISO_OFFSET_TIME;
import static java.time.format.DateTimeFormatter.ISO_ZONED_DATE_TIME;

import com.google.gson.Gson;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.Calendar;
import java.util.Date;
import java.util.GregorianCalendar;
import java.util.List;
import java.util.function.Function;

/** Writes times as ISO 8601, which every zone and language reads alike. It reads Gson's too. */
final class JsonTimes implements TypeAdapterFactory {
  private static final List<Form<?>> FORMS =
      List.of(
          new Form<>(Date.class, date -> Instant.ofEpochMilli(date.getTime()).toString(), null),
          new Form<>(Calendar.class, JsonTimes::format, JsonTimes::parseCalendar),
          new Form<>(GregorianCalendar.class, JsonTimes::format, JsonTimes::parseCalendar),
          new Form<>(Instant.class, Instant::toString, Instant::parse),
          new Form<>(LocalDate.class, LocalDate::toString, LocalDate::parse),
          new Form<>(LocalTime.class, ISO_LOCAL_TIME::format, LocalTime::parse),
          new Form<>(LocalDateTime.class, ISO_LOCAL_DATE_TIME::format, LocalDateTime::parse),
          new Form<>(OffsetTime.class, ISO_OFFSET_TIME::format, OffsetTime::parse),
          new Form<>(OffsetDateTime.class, ISO_OFFSET_DATE_TIME::format, OffsetDateTime::parse),
          new Form<>(ZonedDateTime.class, ISO_ZONED_DATE_TIME::format, ZonedDateTime::parse),
          new Form<>(YearMonth.class, YearMonth::toString, YearMonth::parse),
          new Form<>(MonthDay.class, MonthDay::toString, MonthDay::parse),
          new Form<>(Duration.class, Duration::toString, Duration::parse),
          new Form<>(Period.class, Period::toString, Period::parse));

  /** The parser is null where Gson's own reads ISO 8601. */
  private record Form<T>(Class<T> type, Function<T, String> format, Function<String, T> parse) {}

  @Override
  @SuppressWarnings("unchecked") // The form is that of the class of T.
  public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
    return FORMS.stream()
        .filter(form -> form.type() == type.getRawType())
        .map(form -> adapter((Form<T>) form, gson.getDelegateAdapter(this, type)))
        .findFirst()
        .orElse(null);
  }

  private static <T> TypeAdapter<T> adapter(Form<T> form, TypeAdapter<T> usual) {
    return new TypeAdapter<T>() {
      @Override
      public void write(JsonWriter out, T value) throws IOException {
        out.value(form.format().apply(value));
      }

      @Override
      public T read(JsonReader in) throws IOException {
        return form.parse() != null && in.peek() == JsonToken.STRING
            ? form.parse().apply(in.nextString())
            : usual.read(in);
      }
    }.nullSafe();
  }

  private static String format(Calendar time) {
    return ISO_OFFSET_DATE_TIME.format(time.toInstant().atZone(time.getTimeZone().toZoneId()));
  }

  private static GregorianCalendar parseCalendar(String text) {
    return GregorianCalendar.from(ZonedDateTime.parse(text));
  }
}
