using CsCheck;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Registry.Harness;
using Tests.Registry.Protobuf;
using Xunit;

namespace Tests.Registry.Serdes;

public class ProtobufConversionTests
{
    private static readonly RecordSchema All = Converting.SchemaOf(
        SchemaType.Protobuf,
        """
        syntax = "proto3";
        package air;
        import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
        import "google/type/date.proto"; import "confluent/meta.proto"; import "place.proto";
        message All {
          optional int32 i32 = 1; optional int64 i64 = 2; optional uint64 u64 = 3; optional sint32 s32 = 4; optional sint64 s64 = 5; optional sfixed32 f32 = 6;
          optional fixed64 f64 = 7; optional float real = 8; optional bytes raw_data = 9 [(confluent.field_meta).doc = "any"]; optional State state = 10;
          oneof kind { string text = 11; bool flag = 12; }
          google.protobuf.Timestamp at = 13; google.protobuf.Int64Value wrapped = 14; google.protobuf.Value free = 15; google.protobuf.Any any = 16;
          google.type.Date day = 17; geo.Place place = 18; All next = 19;
        }
        message Lists { map<sint32, string> names = 1; message Inner { int32 n = 1; } repeated int32 packed = 2; repeated int32 single = 3 [packed = false]; }
        enum State { UNKNOWN = 0; LATE = 1; }
        """,
        ("place.proto", "syntax = \"proto3\"; package geo; message Place { string code = 1; }"));

    // The bytes are as the description of the encoding gives them, after the frame's id.
    [Theory]
    [InlineData(null, """{"i32":-1}""", "0008FFFFFFFFFFFFFFFFFF01", null)]
    [InlineData(null, """{"i64":9007199254740993}""", "00108180808080808010", """{"i64":"9007199254740993"}""")]
    [InlineData(null, """{"u64":"18446744073709551615"}""", "0018FFFFFFFFFFFFFFFFFF01", null)]
    [InlineData(null, """{"s32":-2147483648,"s64":"-2"}""", "0020FFFFFFFF0F2803", null)]
    [InlineData(null, """{"f32":-2,"f64":"1","real":"NaN"}""", "0035FEFFFFFF390100000000000000450000C0FF", null)]
    [InlineData(null, """{"state":1,"raw_data":"-_8","i32":0,"text":null}""", "0008004A02FBFF5001", """{"i32":0,"rawData":"+/8=","state":"LATE"}""")]
    [InlineData(null, """{"flag":false,"at":"1970-01-01T00:00:01Z"}""", "0060006A020801", null)]
    [InlineData(null, """{"wrapped":9007199254740993,"free":null}""", "0072090881808080808080107A020800", """{"wrapped":"9007199254740993","free":null}""")]
    [InlineData(null, """{"any":{"@type":"t/geo.Place","code":"A"}}""", "008201120A0B742F67656F2E506C61636512030A0141", null)]
    [InlineData(null, """{"day":{"month":2},"place":{"code":""}}""", "008A01021002920100", """{"day":{"year":0,"month":2,"day":0},"place":{"code":""}}""")]
    [InlineData("Lists", """{"names":{"-1":""},"packed":[1,2],"single":[1,2]}""", "02020A04080112001202010218011802", null)]
    [InlineData("air.Lists.Inner", """{"n":0}""", "040200", null)]
    public void JSON_gives_the_bytes_of_generated_code(string? message, string json, string hex, string? shown)
    {
        var bytes = All.BytesFor(json, message);
        Assert.Equal(("0000000007" + hex, shown ?? json), (Convert.ToHexString(bytes), All.JsonFor(bytes)));
    }

    [Theory]
    [InlineData("""{"next":{"i32":2147483648}}""", "$.next.i32: expected a whole number from -2147483648 to 2147483647, found 2147483648")]
    [InlineData("""{"text":"a","flag":true}""", "$.flag: text is set too, and the oneof kind takes only one field")]
    [InlineData("""{"rawData":"AA==","raw_data":"AA=="}""", "$.raw_data: the field is given twice")]
    [InlineData("""{"rawData":"A"}""", "$.rawData: expected bytes in base64, found \"A\"")]
    [InlineData("""{"state":"EARLY"}""", "$.state: expected one of UNKNOWN, LATE, found \"EARLY\"")]
    [InlineData("""{"place":{"name":"x"}}""", "$.place.name: geo.Place has no such field; it has code")]
    [InlineData("""{"at":"today"}""", "$.at: expected a google.protobuf.Timestamp like \"2026-01-31T10:00:00Z\", found \"today\"")]
    [InlineData("""{"free":[9007199254740993]}""", "$.free[0]: expected a number that a double can hold exactly, or a string, found 9007199254740993")]
    public void An_error_names_the_position(string json, string error) => Assert.Equal(error, All.ErrorFor(json));

    [Fact]
    public void Later_values_replace_or_extend_earlier_ones_as_in_generated_code()
    {
        // text, then flag of the same oneof; day twice.
        Assert.Equal(
            """{"flag":true,"day":{"year":1,"month":2,"day":0}}""",
            All.JsonFor(Convert.FromHexString("0000000007005A014160018A010208018A01021002")));
        Assert.Equal("""{"names":{},"packed":[1,2],"single":[3,4]}""", All.JsonFor(Convert.FromHexString("00000000070202100110021A020304")));
    }

    [Fact]
    public void Extensions_and_unknown_fields_are_shown_as_their_bytes()
    {
        // The field 127 before and after i32, and the field 2 of place.
        const string Json = """{"i32":1,"place":{"code":"","@unknown":"EgFB"},"@unknown":"+AcB+AcC"}""";
        Assert.Equal(Json, All.JsonFor(Convert.FromHexString("000000000700" + "F80701" + "0801" + "920103120141" + "F80702")));
        Assert.Contains("no such field", All.ErrorFor(Json), StringComparison.Ordinal);

        var extended = Converting.SchemaOf(
            SchemaType.Protobuf, "syntax = \"proto2\"; message M { extensions 2 to 9; } extend M { optional int32 more = 2; }");
        Assert.Equal("""{"@unknown":"EAU="}""", extended.JsonFor(Convert.FromHexString("0000000007001005")));
    }

    [Fact]
    public void Proto2_has_groups_and_required_fields()
    {
        var schema = Converting.SchemaOf(SchemaType.Protobuf, "syntax = \"proto2\"; message M { required int32 id = 1; repeated group Leg = 2 { optional int32 n = 3; } }");
        var bytes = schema.BytesFor("""{"id":0,"leg":[{"n":5}]}""");
        Assert.Equal(("000000000700080013180514", """{"id":0,"leg":[{"n":5}]}"""), (Convert.ToHexString(bytes), schema.JsonFor(bytes)));
        Assert.Equal("$.id: the required field is missing", schema.ErrorFor("{}"));
    }

    [Fact]
    public void A_missing_import_is_named() => Assert.Equal(
        "the schema cannot be used: it imports a.proto, but has no reference with this name",
        Assert.Throws<SchemaLookupException>(() => Converting.SchemaOf(SchemaType.Protobuf, "syntax = \"proto3\"; import \"a.proto\"; message M { A a = 1; }")).Message);

    [Fact]
    public void Nesting_is_limited() =>
        Assert.Contains("nested more than 64", All.ErrorFor(string.Concat(Enumerable.Repeat("{\"next\":", 100)) + "{}" + new string('}', 100)), StringComparison.Ordinal);

    /// <summary>Descriptors are messages too, with generated code to compare with.</summary>
    [Fact]
    public void Random_descriptors_are_converted_as_Google_Protobuf_does()
    {
        var schema = Converting.SchemaOf(SchemaType.Protobuf, FileDescriptorProto.Descriptor.File.SerializedData.ToBase64());
        Gen.Int[0, int.MaxValue - 1].Try(
            seed =>
            {
                var serialized = SchemaLanguages.Of(SchemaType.Protobuf).Parse(SchemaSource.Of(ProtoMaker.Make(seed)), ParseRules.Lookup).Schema!.Format("serialized")!;
                var json = JsonFormatter.Default.Format(FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(serialized)));
                var message = FileDescriptorProto.Parser.ParseJson(json);
                var framed = SchemaFrame.WrapProtobuf(Converting.Id, [FileDescriptorProto.Descriptor.Index], message.ToByteArray());
                Assert.Equal(framed, schema.BytesFor(json, nameof(FileDescriptorProto)));
                Assert.Equal(message, FileDescriptorProto.Parser.ParseJson(schema.JsonFor(framed)));
                schema.ReadDamaged(framed, new Random(seed));
            },
            Draws.Count(100));
    }

    [Fact]
    public void Damaged_well_known_types_are_an_error_or_JSON()
    {
        var framed = All.BytesFor("""{"at":"2026-01-31T10:00:00.5Z","free":{"a":[1,"b",null]},"any":{"@type":"t/google.protobuf.Duration","value":"1.5s"}}""");
        Gen.Int[0, int.MaxValue - 1].Try(seed => All.ReadDamaged(framed, new Random(seed)), Draws.Count(1000));
    }
}
