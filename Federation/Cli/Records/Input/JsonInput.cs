using System.Text.Json;
using Kernel;

namespace Federation.Cli.Records.Input;

/// <summary>Reads JSON values one after another, or the items of an array, and holds only one of them. One owner. Throws <see cref="CliException"/>.</summary>
/// <param name="opensArray">Whether an array at the start is a list of records. Otherwise it is one record.</param>
internal sealed class JsonInput(TextInput input, bool opensArray)
{
    // Around a value, there can be the list of records, a record, its headers and one header.
    private const int MaxDepth = Limits.MaxConvertedDepth + 4;

    private readonly int _firstLine = (int)input.Place.Line;
    private JsonReaderState _state = new(new() { AllowMultipleValues = true, MaxDepth = MaxDepth });

    /// <summary>The bytes of the input that the reader has passed. They begin with the current value.</summary>
    private int _scanned;
    private bool _isInValue;
    private bool _hasStarted;
    private bool _isInArray;
    private bool _isAfterArray;
    private long _count;

    /// <summary>The next value; null at the end of the input.</summary>
    public (JsonElement Value, InputPlace Place)? Read()
    {
        try
        {
            while (!ScanValue())
            {
                if (input.IsComplete)
                {
                    return null;
                }

                input.Fill();
            }

            var place = input.Place with { Number = ++_count };
            input.CheckUtf8(_scanned);
            var value = JsonElement.Parse(input.Unread[.._scanned], new() { MaxDepth = MaxDepth });
            input.Skip(_scanned);
            (_scanned, _isInValue) = (0, false);
            return (value, place);
        }
        catch (JsonException e)
        {
            throw new CliException($"{input.Place.Source}, {JsonProblem.Of(e, _firstLine).TrimEnd('.')} (in record {_count + 1})", ExitCode.Usage);
        }
    }

    /// <summary>Passes the tokens that have arrived. True at the end of a value.</summary>
    private bool ScanValue()
    {
        var reader = new Utf8JsonReader(input.Unread[_scanned..], input.IsComplete, _state);

        // Where the reader's bytes begin in those of the input. It becomes negative when the input skips some of them.
        var origin = _scanned;
        var isAtEnd = false;
        while (!isAtEnd && reader.Read())
        {
            if (!_isInValue)
            {
                var start = origin + (int)reader.TokenStartIndex;
                input.Skip(start);
                origin -= start;
                _isInValue = BeginsValue(reader.TokenType);
            }

            isAtEnd = _isInValue && reader.CurrentDepth == (_isInArray ? 1 : 0) && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray);
        }

        (_scanned, _state) = (origin + (int)reader.BytesConsumed, reader.CurrentState);
        if (!_isInValue)
        {
            input.Skip(_scanned);
            _scanned = 0;
        }

        return isAtEnd;
    }

    /// <summary>False for the brackets around a list of records.</summary>
    private bool BeginsValue(JsonTokenType token)
    {
        if (_isAfterArray)
        {
            throw input.Place.Error("there is more after the array. If each array is one record, use --format jsonl");
        }

        var opens = !_hasStarted && opensArray && token == JsonTokenType.StartArray;
        _isAfterArray = token == JsonTokenType.EndArray;
        (_hasStarted, _isInArray) = (true, _isInArray || opens);
        return !opens && !_isAfterArray;
    }
}
