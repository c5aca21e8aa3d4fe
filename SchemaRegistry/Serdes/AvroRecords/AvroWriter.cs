using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Avro.IO;
using SchemaRegistry.Core.Avro;

namespace SchemaRegistry.Serdes.AvroRecords;

/// <summary>Writes one JSON value in Avro's binary encoding. A member that the schema does not have is an error, because it would be lost.</summary>
internal sealed class AvroWriter(MemoryStream bytes, Func<AvroField, JsonElement> defaultOf, Conversion at)
{
    /// <summary>What a branch of a union costs that does not fit: its exception takes as long as this many steps.</summary>
    private const int StepsPerWrongBranch = 100;

    private readonly BinaryEncoder _encoder = new(bytes);

    /// <summary>
    /// Whether the current value is from the schema. A default is always in Avro's notation, and has the first branch that fits.
    /// </summary>
    private bool _isDefault;

    /// <summary>Whether a part of the value cannot be in Avro's notation.</summary>
    private bool _isPlain;

    /// <summary>Whether a string that a person could have typed was taken as the bytes of a decimal.</summary>
    private bool _hasDoubtfulBytes;

    /// <summary>The error for the first string that looks typed, and was taken as bytes without a known notation.</summary>
    private ConversionException? _ambiguity;

    /// <summary>Appends a whole key or value.</summary>
    public void WriteAll(AvroType type, JsonElement json)
    {
        var start = bytes.Length;
        if (AvroCodec.HasNoLength(type))
        {
            bytes.Write(BytesOf(type, json, isNamed: false) ?? throw at.Expected(Describe(type), json));
        }
        else
        {
            Write(type, json);
        }

        if (_isPlain && _hasDoubtfulBytes)
        {
            // A later part has shown that the earlier strings were no bytes.
            bytes.SetLength(start);
            _ambiguity = null;
            Write(type, json);
        }

        if (_ambiguity is not null)
        {
            throw _ambiguity;
        }
    }

    /// <param name="isNamed">Whether the value is in an object that names its branch.</param>
    private void Write(AvroType type, JsonElement json, bool isNamed = false)
    {
        at.CheckSize(bytes.Length);
        switch (type, json.ValueKind)
        {
            case (AvroUnion union, _):
                WriteUnion(union, json);
                break;
            case (AvroRecord record, JsonValueKind.Object):
                WriteRecord(record, json);
                break;
            case (AvroMap map, JsonValueKind.Object):
                WriteMap(map, json);
                break;
            case (AvroArray array, JsonValueKind.Array):
                WriteArray(array, json);
                break;
            case (AvroEnum symbols, JsonValueKind.String) when json.GetString() is { } symbol && symbols.Has(symbol):
                var index = symbols.Symbols.TakeWhile(other => other != symbol).Count();
                at.Spend(index / StepsPerWrongBranch);
                _encoder.WriteEnum(index);
                break;
            case ({ Kind: AvroKind.Null }, JsonValueKind.Null):
                break;
            case ({ Kind: AvroKind.Boolean }, JsonValueKind.True or JsonValueKind.False):
                _encoder.WriteBoolean(json.GetBoolean());
                break;
            case ({ Kind: AvroKind.Int }, _) when (JsonNumbers.Integer<int>(json) ?? AvroLogicalValues.NumberOf(json, type, at)) is { } number:
                CheckUnit(number, type, json);
                _encoder.WriteInt((int)number);
                break;
            case ({ Kind: AvroKind.Long }, _) when (JsonNumbers.Integer<long>(json) ?? AvroLogicalValues.NumberOf(json, type, at)) is { } number:
                CheckUnit(number, type, json);
                _encoder.WriteLong(number);
                break;
            case ({ Kind: AvroKind.Float }, _) when JsonNumbers.Floating<float>(json) is { } number:
                _encoder.WriteFloat(number);
                break;
            case ({ Kind: AvroKind.Double }, _) when JsonNumbers.Floating<double>(json) is { } number:
                _encoder.WriteDouble(number);
                break;
            case ({ Kind: AvroKind.String }, JsonValueKind.String):
                CheckUuid(type, json);
                _encoder.WriteString(json.GetString());
                break;
            case ({ Kind: AvroKind.Bytes }, _) when BytesOf(type, json, isNamed) is { } value:
                _encoder.WriteBytes(value);
                break;
            case (AvroFixed { Size: var size }, _) when BytesOf(type, json, isNamed) is { } value && value.Length == size:
                _encoder.WriteFixed(value);
                break;
            default:
                throw at.Expected(Describe(type), json);
        }
    }

    private static string Describe(AvroType type) => type switch
    {
        AvroUnion union => $"one of the types {Conversion.List(AvroCodec.BranchesOf(union).Select(AvroCodec.NameOf))}",
        AvroRecord record => $"an object (the record {Conversion.Excerpt(record.Name.Full)})",
        AvroEnum symbols => $"one of {Conversion.List(symbols.Symbols)}",
        AvroMap => "an object",
        { Kind: AvroKind.Null } => "null",
        { Kind: AvroKind.Int } => "an int (a whole number of 32 bits)",
        { Kind: AvroKind.Long } => "a long (a whole number of 64 bits)",
        { Kind: AvroKind.Array } => "an array",
        _ when AvroLogicalValues.DecimalOf(type) is not null => "a decimal number",
        AvroFixed { Size: var size } => $"{size} bytes, as a string of the characters U+0000 to U+00FF",
        { Kind: AvroKind.Bytes } => "bytes, as a string of the characters U+0000 to U+00FF",
        _ => $"a {AvroText.Name(type.Kind)}",
    };

    /// <summary>How well a type fits a value that does not name its branch: the lowest rank is tried first, and 0 never. Integers prefer the types that keep them exact.</summary>
    private static int RankOf(AvroType type, JsonElement json) => (json.ValueKind, type.Kind) switch
    {
        (JsonValueKind.Null, AvroKind.Null) or (JsonValueKind.True or JsonValueKind.False, AvroKind.Boolean) => 1,
        (JsonValueKind.Array, AvroKind.Array) or (JsonValueKind.Object, AvroKind.Record) or (JsonValueKind.Number, AvroKind.Int or AvroKind.Long) => 1,
        (JsonValueKind.String, AvroKind.Enum) => ((AvroEnum)type).Has(json.GetString()!) ? 1 : 5,
        (JsonValueKind.Object, AvroKind.Map) or (JsonValueKind.String, AvroKind.String) => 2,
        (JsonValueKind.Number, AvroKind.Bytes or AvroKind.Fixed) => AvroLogicalValues.DecimalOf(type) is null ? 0 : 2,
        (JsonValueKind.Number, AvroKind.Double) or (JsonValueKind.String, AvroKind.Bytes or AvroKind.Fixed) => 3,
        (JsonValueKind.Number, AvroKind.Float) or (JsonValueKind.String, AvroKind.Int or AvroKind.Long or AvroKind.Float or AvroKind.Double) => 4,
        _ => 0,
    };

    /// <summary>Whether the choice between two branches changes what a value means. That between int and long does not.</summary>
    private static bool DifferInMeaning(AvroType one, AvroType other) =>
        one is AvroNamed || other is AvroNamed || AvroLogicalType.Of(one) != AvroLogicalType.Of(other);

    /// <summary>
    /// Whether a text has a control character, or the first byte of a small negative number. No person types these in an amount.
    /// </summary>
    private static bool LooksBinary(string text) =>
        text is ['\xFF', ..] || text.Any(static c => char.IsControl(c) && c is not ('\t' or '\r' or '\n'));

    /// <summary>Refuses a person's number for a date or a time that evidently counts something else than its type does.</summary>
    private void CheckUnit(long number, AvroType type, JsonElement json)
    {
        if (at.Plain is not { Hint: var hint } || _isDefault || json.ValueKind != JsonValueKind.Number)
        {
            return;
        }

        var (kind, unit) = AvroLogicalValues.TimeOf(type);
        if (kind == TimeKind.Date && number >= 1000_00_00 && IsoTime.Parse($"{number:0000-00-00}", kind) is not null)
        {
            throw at.Error($"a number for a date counts the days since 1970: write \"{number:0000-00-00}\". {hint}");
        }

        for (var larger = unit * 1000; kind is TimeKind.Instant or TimeKind.Local && larger <= IsoTime.Second; larger *= 1000)
        {
            if (IsoTime.ClockOf((Int128)number * larger) is { Year: >= 2000 and < 2100 })
            {
                var (stored, meant) = (IsoTime.Format((Int128)number * unit, kind), IsoTime.Format((Int128)number * larger, kind));
                throw at.Error($"as a {AvroLogicalType.Of(type)?.Name}, {number} is \"{stored}\". Write that, or \"{meant}\". {hint}");
            }
        }
    }

    /// <summary>Refuses text that is not a valid UUID, because readers that convert it would fail.</summary>
    private void CheckUuid(AvroType type, JsonElement json)
    {
        if (at.Plain is not { Hint: var hint } || _isDefault || AvroLogicalType.Of(type)?.Name != "uuid")
        {
            return;
        }

        if (!json.TryGetGuid(out _))
        {
            throw at.Expected("a UUID such as 123e4567-e89b-12d3-a456-426614174000", json, hint);
        }
    }

    private byte[]? BytesOf(AvroType type, JsonElement json, bool isNamed)
    {
        var logical = AvroLogicalValues.DecimalOf(type);
        if (json.ValueKind != JsonValueKind.String)
        {
            return json.ValueKind == JsonValueKind.Number && logical is not null
                ? AvroLogicalValues.BytesOf(json, type, logical.Value, at) : null;
        }

        var text = json.GetString()!;
        var raw = text.AsSpan().ContainsAnyExceptInRange('\0', '\xFF') ? null : Encoding.Latin1.GetBytes(text);
        if (_isDefault)
        {
            return raw;
        }

        if (logical is null)
        {
            // A big-decimal begins with twice the length of its digits, and ends with its scale.
            var isMalformed = AvroLogicalType.Of(type)?.Name == "big-decimal"
                && !(raw is [var first, ..] && first % 2 == 0 && (first >= 0x80 || raw.Length - (first / 2) is 2 or 3));
            return isMalformed ? throw at.Expected("the encoded bytes of a big-decimal", json) : raw;
        }

        var isDoubtful = !isNamed && !LooksBinary(text);
        var isFromPerson = _isPlain || at.Plain is not null;
        if (raw is not null && AvroLogicalValues.IsEncoded(raw, type, logical.Value) && !(isDoubtful && isFromPerson))
        {
            if (at.Plain is { } plain && JsonNumbers.FromText(text) is not null)
            {
                throw at.Expected("a decimal number without quotes", json, plain.Hint);
            }

            if (at.Notation is null && !LooksBinary(text))
            {
                _ambiguity ??= at.Error(
                    $"a string for a decimal can have its digits or its bytes, and the bytes of \"{Conversion.Excerpt(text)}\" are "
                    + $"{AvroLogicalValues.TextOf(raw, type, logical.Value)}. Send a number without quotes, or set \"notation\" to "
                    + "\"PLAIN\" for digits, or to \"AVRO\" for bytes");
            }

            at.Plain?.CheckUnmixed(isBytes: true, at);
            _hasDoubtfulBytes |= isDoubtful;
            return raw;
        }

        var number = JsonNumbers.FromText(text)
            ?? throw at.Expected($"a decimal number such as 10.67, with at most {logical.Value.Precision} digits", json, at.Plain?.Hint);
        at.Plain?.CheckUnmixed(isBytes: false, at);
        _isPlain = true;
        return AvroLogicalValues.BytesOf(JsonElement.Parse(number), type, logical.Value, at);
    }

    private void WriteRecord(AvroRecord record, JsonElement json)
    {
        var given = new Dictionary<AvroField, JsonElement>();
        foreach (var member in json.EnumerateObject())
        {
            var name = member.Name;
            at.Enter(name);
            var field = record.Field(name)
                ?? throw at.Error($"{Conversion.Excerpt(record.Name.Full)} has no such field; it has {Conversion.List(record.Fields.Select(static known => known.Name))}");
            if (!given.TryAdd(field, member.Value))
            {
                throw at.Error("the field is given twice");
            }

            at.Leave();
        }

        foreach (var field in record.Fields)
        {
            at.Enter(field.Name);
            if (given.TryGetValue(field, out var value))
            {
                Write(field.Type, value);
            }
            else
            {
                (var wasDefault, _isDefault) = (_isDefault, true);
                Write(
                    field.Type, field.Default is not null ? defaultOf(field) : throw at.Error("the field is missing, and has no default"));
                _isDefault = wasDefault;
            }

            at.Leave();
        }
    }

    private void WriteMap(AvroMap map, JsonElement json)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        _encoder.SetItemCount(json.GetPropertyCount());
        foreach (var member in json.EnumerateObject())
        {
            var key = member.Name;
            at.Enter(key);
            _encoder.WriteString(keys.Add(key) ? key : throw at.Error("the key is given twice"));
            Write(map.Values, member.Value);
            at.Leave();
        }

        _encoder.WriteMapEnd();
    }

    private void WriteArray(AvroArray array, JsonElement json)
    {
        var index = 0;
        _encoder.SetItemCount(json.GetArrayLength());
        foreach (var item in json.EnumerateArray())
        {
            at.Enter(index++);
            Write(array.Items, item);
            at.Leave();
        }

        _encoder.WriteArrayEnd();
    }

    /// <summary>
    /// Writes the branch that fits best, unless another one fits as well. If none fits, the error is that of the most likely one.
    /// </summary>
    private void WriteUnion(AvroUnion union, JsonElement json)
    {
        ConversionException? first = null;
        (int Rank, AvroType Type)? chosen = null;
        foreach (var (rank, index, value) in Candidates(union, json))
        {
            if (chosen is { } best && (_isDefault || rank != best.Rank || !DifferInMeaning(best.Type, union[index])))
            {
                continue;
            }

            if ((chosen is not null || first is not null) && HasForeignMember(union[index], value))
            {
                continue;
            }

            if (TryWriteBranch(union, index, value, isNamed: rank == 0) is { } error)
            {
                first ??= error;
            }
            else if (chosen is { Type: var rival })
            {
                var (one, other) = (Conversion.Excerpt(AvroCodec.NameOf(rival)), Conversion.Excerpt(AvroCodec.NameOf(union[index])));
                throw at.Ambiguous($"the value fits both {one} and {other}. Name its branch of the union, as in {{\"{other}\": …}}");
            }
            else
            {
                chosen = (rank, union[index]);
            }
        }

        if (chosen is null)
        {
            throw first ?? at.Expected(Describe(union), json);
        }
    }

    /// <summary>Rules out a record without the cost of an exception.</summary>
    private bool HasForeignMember(AvroType type, JsonElement json) =>
        type is AvroRecord record && json.ValueKind == JsonValueKind.Object && json.EnumerateObject().Any(member =>
        {
            var name = member.Name;
            at.SpendOnText(name.Length);
            return record.Field(name) is null;
        });

    /// <summary>Returns why the branch does not fit, and has then written nothing; null if it fits.</summary>
    private ConversionException? TryWriteBranch(AvroUnion union, int index, JsonElement value, bool isNamed)
    {
        var (start, depth, before) = (bytes.Length, at.Depth, (_isDefault, _isPlain, _ambiguity));
        try
        {
            _isPlain |= !isNamed && !_isDefault && value.ValueKind != JsonValueKind.Null;
            _encoder.WriteUnionIndex(index);
            Write(union[index], value, isNamed);
            return null;
        }
        catch (ConversionException e) when (!e.IsLimit)
        {
            // A failed attempt may have read the whole value, and the next one reads it again.
            at.ReturnTo(depth);
            at.Spend(StepsPerWrongBranch);
            at.SpendOnText(JsonMarshal.GetRawUtf8Value(value).Length);
            bytes.SetLength(start);
            (_isDefault, _isPlain, _ambiguity) = before;
            return e;
        }
    }

    /// <summary>The branches to try, in order. An object with one member that names a branch is Avro's own notation, and comes first.</summary>
    private List<(int Rank, int Index, JsonElement Value)> Candidates(AvroUnion union, JsonElement json)
    {
        at.SpendOnText(json.ValueKind == JsonValueKind.String ? JsonMarshal.GetRawUtf8Value(json).Length : 0, union.Count);
        var only = json.ValueKind == JsonValueKind.Object && json.GetPropertyCount() == 1 ? json.EnumerateObject().First() : default(JsonProperty?);
        var found = new List<(int Rank, int Index, JsonElement Value)>();
        for (var index = 0; index < union.Count; index++)
        {
            if (only is { } member && member.NameEquals(AvroCodec.NameOf(union[index])))
            {
                found.Add((0, index, member.Value));
            }

            if (RankOf(union[index], json) is > 0 and var rank)
            {
                found.Add((rank, index, json));
            }
        }

        found.Sort(static (a, b) => (a.Rank, a.Index).CompareTo((b.Rank, b.Index)));
        return found;
    }
}
