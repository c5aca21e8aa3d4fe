using Federation.WebConsole.Api;
using Kernel.Search;

namespace Federation.WebConsole.Records;

/// <summary>Applies a user's search to the records that the HTTP API returns. Members throw <see cref="ApiException"/>. Pure.</summary>
internal static class RecordFilter
{
    /// <summary>Returns null if there is nothing to search for.</summary>
    public static Func<ReadRecord, bool>? Parse(string? text) => SearchOf(text) is { } search
        ? record => search.Matches(new(
            record.KeyPayload.Searched,
            record.ValuePayload.Searched,
            Array.ConvertAll(record.Headers, static header => (header.Key, header.Payload.Searched))))
        : null;

    /// <inheritdoc cref="Parse"/>
    public static RecordSearch? SearchOf(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        return RecordSearch.TryParse(text, out var search, out var why) ? search : throw ApiException.Invalid(why);
    }
}
