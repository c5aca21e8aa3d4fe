using System.Buffers;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;

namespace Federation.Bridge.Http;

/// <summary>
/// The parsed JSON of a request, which counts against the tenant's memory. The parser's index can be twelve times as large as the text, so
/// the records of a large body are parsed one at a time. One owner. Members throw <see cref="ProblemException"/>.
/// </summary>
internal sealed class JsonBody : IDisposable
{
    private const int BytesPerToken = 12;

    private readonly Allowance _memory;
    private readonly List<Part> _records;
    private Parsed? _root;

    private JsonBody(Allowance memory, List<Part> records, Parsed root) => (_memory, _records, _root) = (memory, records, root);

    /// <summary>The body. Read its list of records only with <see cref="Records"/>.</summary>
    public JsonElement Root => _root!.Document.RootElement;

    /// <param name="recordDepth">The number of objects and arrays around each record; 0 if the body is one record.</param>
    public static async ValueTask<JsonBody> ParseAsync(
        ReadOnlyMemory<byte> bytes, int recordDepth, Allowance memory, long maxBytes, CancellationToken cancel)
    {
        try
        {
            var (root, records) = (Part.Of(JsonInput.Utf8Of(bytes)), new List<Part>());
            root = root.IsLarge && recordDepth > 0 ? Part.Of(CutOut(root.Text, recordDepth, records)) : root;
            var largest = records.Count == 0 ? 0 : records.Max(static record => record.ParseBytes);
            if (Math.Max(root.ParseBytes, largest) > maxBytes)
            {
                throw ProblemKind.TooLarge.Error(
                    "a record has too many JSON values for the memory of this gateway; send it as bytes, or as several records");
            }

            await memory.GrowAsync(Math.Min(maxBytes, root.ParseBytes + largest), cancel).ConfigureAwait(false);
            return new(memory, records, new(root));
        }
        catch (JsonException e)
        {
            throw JsonInput.Malformed(e);
        }
        catch
        {
            memory.Dispose();
            throw;
        }
    }

    /// <summary>The items of the list of records. Each is valid until the next one is read.</summary>
    public IEnumerable<JsonElement> Records(JsonElement list)
    {
        foreach (var item in list.EnumerateArray())
        {
            var isCutOut = _records.Count > 0 && item.ValueKind == JsonValueKind.Object;
            using var parsed = isCutOut ? new Parsed(_records[item.GetProperty("at"u8).GetInt32()]) : null;
            yield return parsed?.Document.RootElement ?? item;
        }
    }

    public void Dispose()
    {
        _root?.Dispose();
        _root = null;
        _memory.Dispose();
    }

    /// <summary>Adds the objects at a depth to a list. Returns the text with their positions in that list in their place.</summary>
    private static ReadOnlyMemory<byte> CutOut(ReadOnlyMemory<byte> text, int depth, List<Part> records)
    {
        var (rest, copied) = (new ArrayBufferWriter<byte>(), 0);
        var reader = new Utf8JsonReader(text.Span, new JsonReaderOptions { MaxDepth = JsonInput.MaxDepth });
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.StartObject && reader.CurrentDepth == depth)
            {
                Write.CheckCount(records.Count + 1);
                var (start, tokens) = ((int)reader.TokenStartIndex, 2);
                while (reader.Read() && reader.CurrentDepth > depth)
                {
                    tokens++;
                }

                rest.Write(text.Span[copied..start]);
                Encoding.UTF8.GetBytes($"{{\"at\":{records.Count}}}", rest);
                copied = (int)reader.BytesConsumed;
                records.Add(new(text[start..copied], tokens));
            }
        }

        rest.Write(text.Span[copied..]);
        return rest.WrittenMemory;
    }

    /// <param name="Tokens">At least as many as the text has.</param>
    private readonly record struct Part(ReadOnlyMemory<byte> Text, int Tokens)
    {
        public bool IsLarge => IndexBytes > RequestArrays.MaxPooledBytes;

        /// <summary>The index begins with the size of the text, and doubles until it is large enough.</summary>
        public long ParseBytes => 2L * IndexBytes;

        private uint IndexBytes => BitOperations.RoundUpToPowerOf2((uint)(Math.Max(Text.Length, Tokens * BytesPerToken) + BytesPerToken));

        public static Part Of(ReadOnlyMemory<byte> text)
        {
            // This estimate is fast, but it also counts what is in strings.
            var span = text.Span;
            var tokens = 1 + span.Count((byte)',') + span.Count((byte)':') + (2 * (span.Count((byte)'[') + span.Count((byte)'{')));
            if (tokens * BytesPerToken > Math.Max(RequestArrays.MaxPooledBytes, text.Length))
            {
                var reader = new Utf8JsonReader(span, new JsonReaderOptions { MaxDepth = JsonInput.MaxDepth });
                for (tokens = 0; reader.Read();)
                {
                    tokens++;
                }
            }

            return new(text, tokens);
        }
    }

    /// <summary>
    /// The parser returns its arrays to the runtime's pool, which keeps them for the thread that has returned them. So large documents are
    /// parsed and disposed on threads that end at once.
    /// </summary>
    private sealed class Parsed : IDisposable
    {
        private readonly bool _isLarge;

        public Parsed(Part part)
        {
            _isLarge = part.IsLarge;
            Run(() => Document = JsonInput.Parse(part.Text));
        }

        public JsonDocument Document { get; private set; } = null!;

        public void Dispose() => Run(Document.Dispose);

        private void Run(Action work)
        {
            if (!_isLarge)
            {
                work();
                return;
            }

            var task = new Task(work);
            var thread = new Thread(task.RunSynchronously) { IsBackground = true };
            thread.Start();
            thread.Join();
            task.GetAwaiter().GetResult();
        }
    }
}
