using System.Globalization;
using System.Text;

namespace Protocol.Contracts.Control;

/// <summary>`GET /v1/usage`: what tenants have used in a month, sorted by tenant, period and region.</summary>
/// <param name="Month">As 2026-12.</param>
/// <param name="Unknown">The regions whose usage may be incomplete.</param>
public sealed record UsageReport(string Month, UsageRow[] Rows, UnknownRegion[] Unknown)
{
    /// <summary>The rows as CSV (RFC 4180) with a header. No cell is a formula for a spreadsheet.</summary>
    public string ToCsv() => ToCsv(withLinkBytes: false);

    /// <summary>The same, optionally with one more column. Programs that read the file may expect a fixed number of them.</summary>
    public string ToCsv(bool withLinkBytes) => ToCsv(withLinkBytes, withZoneBytes: false);

    /// <summary>The same, optionally with the bytes between zones as the last column.</summary>
    public string ToCsv(bool withLinkBytes, bool withZoneBytes)
    {
        var csv = new StringBuilder("period,tenant,region,bytes_in,records_in,bytes_out,stored_bytes,remote_bytes");
        csv.Append(withLinkBytes ? ",link_bytes" : "").Append(withZoneBytes ? ",zone_bytes" : "").Append("\r\n");
        foreach (var row in Rows)
        {
            csv.Append(
                CultureInfo.InvariantCulture,
                $"{Cell(row.Period)},{Cell(row.Tenant)},{Cell(row.Region ?? "")},{row.BytesIn},{row.RecordsIn},{row.BytesOut},");
            csv.Append(CultureInfo.InvariantCulture, $"{row.StoredBytes},{row.RemoteBytes}");
            csv.Append(withLinkBytes ? $",{row.LinkBytes}" : "").Append(withZoneBytes ? $",{row.ZoneBytes}" : "").Append("\r\n");
        }

        return csv.ToString();
    }

    /// <summary>Spreadsheets evaluate a cell that begins with =, +, - or @, also in quotes or after white space. An apostrophe prevents that.</summary>
    private static string Cell(string text)
    {
        var safe = text.Length == 0 || char.IsAsciiLetterOrDigit(text[0]) ? text : $"'{text}";
        return safe.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.') ? safe : $"\"{safe.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }
}

/// <summary>What a tenant has used in a day or a month.</summary>
/// <param name="Period">A day in UTC, as 2026-12-31; with `?total=true` the month.</param>
/// <param name="Region">Only with `?regions=true`. Otherwise the row is the sum of all regions.</param>
/// <param name="StoredBytes">The highest value of the period: the tenant's partitions and mirrors on the brokers' disks, without their replicas.</param>
/// <param name="RemoteBytes">The same for tiered storage.</param>
public sealed record UsageRow(
    string Period, string Tenant, string? Region, long BytesIn, long RecordsIn, long BytesOut, long StoredBytes, long RemoteBytes)
{
    /// <summary>The bytes that were sent to other regions for the tenant's mirrors and forwarded requests, after compression.</summary>
    public long LinkBytes { get; init; }

    /// <summary>The bytes that the tenant's clients have caused between the zones of a region, with replication.</summary>
    public long ZoneBytes { get; init; }
}
